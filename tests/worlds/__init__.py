"""Seeded worlds that test the promises of paging from outside, in virtual time (see README.md).

Real: the loader of ``fivenines.yaml``; each canary's zone with its schedules, retries, HTTP client, deadlines, state
folder and batches; the collector's validation, intake and requests for confirmation; the alarm engine as
``cfa.process.build`` wires it, with its SQLite file, its operator routes and its clients for destinations.

Replaced: a connection to a service asks the world instead of a socket. Batches, the feed, pings and notifications travel
in memory, and the collector writes no ledger. A reload restarts the engine and changes each canary in place, without the
reloader. All processes share one time of day. A canary reports every two seconds while it has no results, and watches
its own lag only in worlds that pause it. The engine does not watch its own disk and process, and runs no mitigation,
fire drills, reports or retention.
"""
