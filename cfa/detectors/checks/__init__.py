"""Find out from the results of checks what is down.

``detector`` turns a canary's report into findings. Each is a location's ``vote`` on a ``target``, which is one check at
one address, and ``votes`` has all those of a service. :mod:`cfa.alerts` decides who must know.
"""
