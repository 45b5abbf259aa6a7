"""Start, supervise and reload the components: canaries, collector, alarm engine, console and bundled store.

The "stack" is all of them on one machine, as ``fivenines up`` runs them. This package also injects faults into the
stack and generates its sample traffic. A "part" is one component that can be started on its own.
"""
