"""Watch the hosts of a Kubernetes cluster without anybody writing them down (``docs/guide/kubernetes-discovery.md``).

A *route* is one host of one Ingress or HTTPRoute. ``polling`` goes through these steps again and again:

1. ``api`` lists the ``objects``.
2. ``listing`` compares them with the routes that are remembered, and ``deleted`` decides when a deleted one is dropped.
3. ``trial`` probes each new ``route`` until it works.
4. ``services`` turns the routes into services, as if they were written in the file. A reload then applies them.
"""
