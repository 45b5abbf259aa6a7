"""The collector: merges request counts from canaries, clients and servers into one durable ledger.

It passes what it accepts on to the alarm engine through an ordered feed. Other packages import only
:mod:`fivenines_core.wire`, never this one.
"""
