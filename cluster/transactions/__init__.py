"""The rules of two-phase commit. Read ``records.py`` first (pure).

A request router coordinates each transaction. It creates a pending *record*, and has each item's leader store an
*intent*, a prepared write that locks the item. It then commits the record, and the leaders apply their intents.
:mod:`cluster.replica.participant` runs these rules on the leaders.
"""
