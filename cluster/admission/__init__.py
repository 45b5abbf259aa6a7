"""Admission control: which requests a table, a partition and a storage node take."""
