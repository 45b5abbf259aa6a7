"""Judge customers' services by their contracts.

``periods`` says which terms and which time apply. ``lines`` has the timelines of one period, which are read
once for all customers. ``verdicts`` judges each, and ``judging`` makes a public report of them, with any ``doubts``.
``rows`` takes a customer's row of the list from that report, so that the two cannot disagree.
"""
