"""Find where a service's failed requests are (:mod:`fivenines_core.wire.leads`).

``recent`` keeps the collector's tallies in memory, and picks those of a failure. ``comparison`` finds the leads in them.
They are added to a description that is otherwise complete. They never hold a page back, but may show that an open one
does not cover a further route.
"""
