"""The alarm engine: reads probe results from the collector, opens incidents and notifies people.

``cfa`` stands for customer-facing alarms. The package computes rolling availability, tests failures against the
objective, finds the narrowest scope that explains them, sends pages and writes the SLA report. :mod:`cfa.process`
starts it.
"""
