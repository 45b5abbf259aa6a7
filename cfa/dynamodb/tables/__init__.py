"""The tables' detector: finds failing and slow tables in counts of requests.

All state is in NumPy arrays, so that it scales to a million tables. The modules share the terms below.

A *subject* is one table as counted by one vantage, and it has a number. For example, the table ``orders``
might be subject 3 as clients count it, and subject 8 as servers count it.

A *row* is a position in the arrays. Each subject has two rows, one for reads and one for writes; these are its two
*sides*. :mod:`cfa.dynamodb.tables.layout` converts between these numbers.

The tables of a ``dynamodb:`` service have names such as ``db/orders``, and form one group. The tenants and routes of
other services are no tables: :mod:`cfa.detectors.traffic` and :mod:`cfa.detectors.slow` judge those.

A *roll-up* is a row that sums a group of tables, or all tables (the "service-wide" roll-up).

A *slot* holds the counts of all rows for a short time: ten seconds at first, and more as the counts get older.
"""
