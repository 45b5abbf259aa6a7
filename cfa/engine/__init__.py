"""The core of the alarm engine: the evaluator that turns feed entries into incidents, and the loop that drives it.

Also holds snapshots and crash recovery.
"""
