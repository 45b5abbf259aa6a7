"""The public status page: HTML, JSON, an Atom feed and badges, all under ``/status``."""
