"""Checkers that compare the store's responses in a simulated run with its invariants.

Read ``consistency.py`` first, which checks plain reads and writes. The others check transactions (``bank.py``),
secondary indexes (``indexes.py``) and global tables (``last_writer.py``).
"""
