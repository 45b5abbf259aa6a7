"""The clients, workloads and faults with which a simulated run tests the bundled store.

Read ``run.py`` first: it runs one seed from start to finish. ``nemesis.py`` plans the faults, ``faults.py`` applies
them, and ``workloads.py`` lists the tests of single features.
"""
