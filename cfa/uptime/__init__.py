"""Work out what failures have cost: the downtime and the uptime of each service, and of each of its tenants or routes.

Three *sources* see a service: its checks, its servers and its clients. A tenant or a route is a *part*. A ``Span`` is a
start and an end. A ``Stretch`` is a span with the *share* that failed in it: 60 seconds with a share of 0.5 are 30
``seconds`` of downtime. Uptime is 1 − downtime ÷ watched time.

A figure is made in four stages. To explain a service's, start with the third; for a part's, with the second.

1. **Measure.** Each source has its own ``record`` of an outage. Checks are down from the first failed probe to the next
   good one. Servers and clients give the failed share of the requests, minute by minute (one record for each
   subject's failure). Apart from that, the ``ledger`` has counted every request, in *intervals* of five minutes.
2. **Gather.** ``book`` collects the ``evidence`` about a service. ``part_book`` does so for a part, which has all the
   outages of its service's checks, but only its own failed requests (``part_outages``, ``dead_parts``), and what the
   parts' counts leave ``unexplained``.
3. **Correct.** The evidence has most failures several times. ``corrections`` charges each of them once.
4. **Sum.** ``timeline`` adds up what is left, for any period, with one row for the records of the ``same_outage``.

``sources`` does the same for one source alone. A job has no uptime, but a ``run_tally``.
"""
