"""The detector for probes of DynamoDB tables: locates failing probes, compares them with server reports and manages their incidents.

The scan blames recent failures on a few scopes, and returns an *explanation* for each. In the code, ``node`` is a
scope's index in the cube. Attempts arrive as *rows* (:mod:`cfa.statistics.attempts`), whose ``place`` is a path's index.
"""
