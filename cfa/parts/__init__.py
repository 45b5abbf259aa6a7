"""The uptime of each part of a service, such as a tenant or a route."""
