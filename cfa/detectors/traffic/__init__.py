"""Find failures in the real requests of services.

A *count* holds one writer's requests of some time, which were made at unknown moments in it. The counts of a service's
servers and of its clients are judged once in each tick of ten seconds.

A *series* is a part, or the service as a *whole*, as one source counts it. A failed request belongs to the failure of
at most one series: a part that fails by itself is taken out of the whole, and a part that only fails like the others
has no failure of its own. A *suspect* is a series that fails, but not yet often or long enough to meet the paging rule.

Counts are never changed. A failure remembers its first and its latest failing count, and the rest is asked of them.
When it ends, its time is *settled*: those counts are left out from then on, so that they do not page again. A failure
is *due* once it has lasted for long enough to be sent.

``detector`` hands the counts to their ``service``, which takes them through three stages: ``counts/`` keeps them,
``failures/`` applies the paging rule, and ``findings/`` describes the result. ``stops/`` notices successes that go
missing. The numbers are in ``model.thresholds``.
:mod:`cfa.alerts.traffic.joint` joins the findings with those of the checks.
"""
