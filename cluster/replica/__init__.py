"""One replica of a partition inside its storage node: it serves reads and writes, with locks and admission control.

Read ``group`` first: it connects the Paxos state machine of ``cluster.replication`` to the node's disk and network.
Then read ``requests``, which handles the requests from routers. Transactions are in ``participant``, global tables in
``global_requests``, and splits in ``cutover``.
"""
