"""Rehearse outages on the bundled store, the DynamoDB-compatible database in :mod:`cluster`.

* ``demo`` runs the store and its monitoring, together called the *stack*, as processes on this machine.
* ``drills`` injects faults into a stack, and checks that the expected incidents and pages follow.
* ``simulated_store`` and ``simulated_stack`` run the same code in one process, in virtual time.
* ``checkers`` checks the store for lost writes and other violations of its guarantees.
* ``commands`` is the command line.

Read ``demo/stack.py`` first, and then ``drills/run.py``.
"""
