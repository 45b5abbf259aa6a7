"""Find out what fails.

``checks`` and ``traffic`` return findings about services, which :mod:`cfa.engine.handover` passes on to the alerts and
to the uptime record. The other detectors keep their own incidents.
"""
