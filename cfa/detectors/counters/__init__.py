"""The counter detector: finds failing tables and routes in the request counts of customers and servers.

All state is in NumPy arrays, so that it scales to a million tables. The modules share these terms:

* A *vantage* is the source of the counts: customers or servers.
* A *subject* is one table or route as counted by one vantage.
* A *row* is a subject's reads or writes, at array index ``2·subject + side``.
* A *roll-up* is a row that sums a group of tables or the entire service.
* A *tick* is one evaluation of all rows, every ten seconds.
"""
