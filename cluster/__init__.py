"""The bundled store: a replicated database that serves part of DynamoDB's API, for drills to break.

A table is divided into partitions by key hash. Each partition has a replication group, normally of three replicas in
three zones. Each zone is one process, which ``process.py`` assembles. A PutItem passes through these packages:

1. ``api``: a request router authenticates and parses the HTTP request.
2. ``admission``: global admission control checks that the table has capacity left.
3. ``routing``: the router finds the key's partition and its leader, using the metadata store, MemDS.
4. ``transport``: the request travels to the leader's storage node, as a message defined in ``contract``.
5. ``node`` and ``replica``: the leader evaluates the write and proposes a log entry.
6. ``replication``: Multi-Paxos commits the entry once a quorum has it in its write-ahead log.
7. ``storage``: the entry is applied to the item table, and the client gets its response.

A strong read goes to the leader, which must hold a lease. An eventual read can go to any replica that has the items.
In the background, ``control`` decides where replicas go, ``scrub`` compares them, and ``archive`` backs up their logs.

Read ``routing/router.py`` first, then ``node/node.py`` and ``replication``. A module marked "(pure)" does no I/O; one
marked "(shell)" may. The store imports nothing from the packages that monitor it.
"""
