"""All that the collector knows about the data of earlier releases.

* :mod:`.ledger` has the numbered steps that bring the ledger's file up to date at a start.
* :mod:`.bookmarks` converts the bookmarks of logs at a start.
* :mod:`.rollups` and :mod:`.streams` read what is not rewritten.

Nothing here imports the code that it serves, so a later change to that code cannot change a step.
"""
