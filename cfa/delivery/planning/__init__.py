"""Decide which notifications are owed.

Read ``planner`` (the loop), ``owed`` (who should know), ``facts`` and ``comparison`` (what is due), and ``heading``,
``explanation`` and ``packing`` (the message).

A destination's *record* holds what it was told about one incident, and ``told`` is the record's entry for one alert.
Comparing that entry with the alert gives a *step*: the kind of message that is due, if any, and what the destination
knows afterwards.
"""
