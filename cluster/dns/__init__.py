"""The region's DNS server, which resolves endpoints to request routers. Read ``answers.py`` first."""
