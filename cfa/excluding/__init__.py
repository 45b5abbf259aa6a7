"""Let an operator correct the figures, and see beforehand whose figures that changes.

They can exclude an outage or its incident, and record downtime that nothing has measured. Both are entries in the journal
of operators' actions. :mod:`cfa.uptime.excuses` and :mod:`cfa.uptime.evidence` give them their effect.
"""
