"""Items, numbers, errors and the shapes of requests, as DynamoDB defines them.

This package validates requests and builds parts of responses. Read ``attributes.py`` first, and then ``errors.py``.
"""
