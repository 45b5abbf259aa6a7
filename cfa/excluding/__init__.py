"""Let an operator find an outage, exclude it or its incident, and see beforehand whose figures that changes.

An exclusion is an entry in the journal of operators' actions. :mod:`cfa.uptime.excuses` gives it its effect.
"""
