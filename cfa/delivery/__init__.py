"""Decide which notifications are owed, store them in an outbox, and send them with retries.

To follow a page, read ``planning`` (the loop), ``owed`` (who should know), ``facts`` and ``comparison`` (what is due),
``packing`` (the message), ``commit`` (storing it) and ``worker`` (sending it).
"""
