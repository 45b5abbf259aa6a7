"""The built-in web console: server-rendered pages on services, incidents and reports, from the alarm engine's API."""
