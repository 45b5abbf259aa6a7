"""The content of the public status page: what customers may know about services, incidents and maintenance."""
