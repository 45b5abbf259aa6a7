"""Count the requests in access logs.

``files`` gives *blocks* of whole lines, ``parsing`` turns a block into a column for each field, ``judging`` gives each
request its time, part and outcome, and ``interval_sums`` adds them up. Working on columns leaves the loops over lines to
built-in functions. Strangers write these lines, so nothing of them is kept but the names of parts.

While the collector runs, ``wiring`` has a ``source`` for each log. Its ``worker``, a child process, gets the lines from
``following`` or from ``push_route``, and ``counting`` turns them into a submission for the ledger.
"""
