"""Make a customer's status page follow their contract: its own figures, its last finished period, and its end.

A day's downtime may depend on its whole period, which may be a year. So the figures are computed as reports are, period
by period and in a child process, and no visitor waits for them.

``figures`` says what a page shows of one period, and ``job`` is the child process. ``live`` runs it and keeps its
results, which ``summary`` and ``last_period`` put on the page.
"""
