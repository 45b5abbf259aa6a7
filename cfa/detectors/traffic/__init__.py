"""Find failures in the real requests of services.

A *source* is a service's servers or its clients. A *part* is one of its tenants or routes, and all parts together are
tested once more as the *whole*. A *count* is the increase of a counter between two of its samples, so its requests
were made at unknown moments in the time that it *covers*. The counts are judged once in each *tick* of ten seconds.

``detector`` hands the counts to a ``service``, which has a ``source`` for each source, which has a ``part`` for each
part. No incident is opened here: :mod:`cfa.alerts.joint` joins the findings with those of the checks.
"""
