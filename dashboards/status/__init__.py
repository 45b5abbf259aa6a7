"""The public status pages: HTML, JSON, an Atom feed and badges, all under ``/status``."""
