"""A canary that joins a centre and gets its checks from there.

The *centre* is the fivenines instance that the canary reports to, and a *gateway* is a server through which the centre
is reached. The *assignment* holds the checks and settings that the centre gives to the canary's location.
"""
