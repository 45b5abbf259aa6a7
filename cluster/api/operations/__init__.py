"""DynamoDB's operations, with one module for each family. Read ``items.py`` first.

An operation takes a :class:`cluster.model.call.Call`, which is the request's context, and the request's JSON. It
validates the request, calls the store, and returns the response's JSON.
"""
