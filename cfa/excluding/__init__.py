"""Let an operator exclude an incident's downtime, and show beforehand whose figures an exclusion changes.

An exclusion is an entry in the journal of operators' actions. :mod:`cfa.uptime.excuses` gives it its effect.
"""
