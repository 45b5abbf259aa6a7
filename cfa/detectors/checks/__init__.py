"""Detect the outages of services from the results of their checks.

To follow a failure, read ``target`` (the locations vote on one check at one address), ``outage`` (a service's alert
pages and resolves) and ``groups`` (alerts become incidents). ``detector`` and ``monitor`` connect them.
"""
