"""A canary that joins a centre and gets its checks from there."""
