"""Parse, validate and evaluate DynamoDB's expressions. Read ``binding.py`` first.

The request router validates a request's expressions in ``binding.py``. The partition's leader applies those of a write
to the item in ``evaluation.py``. ``conditions.py`` and ``updates.py`` hold the syntax trees.
"""
