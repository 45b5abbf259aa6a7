"""The core of the alarm engine: the evaluator that turns feed entries into incidents, and the loop that drives it.

Also holds snapshots, crash recovery, active/standby failover and the SQLite state database.
"""
