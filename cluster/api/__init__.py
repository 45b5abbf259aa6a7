"""The request router's HTTP front end, which speaks DynamoDB's JSON 1.0 protocol. Read ``front.py`` first.

``http.py`` listens, ``connection.py`` parses HTTP, and ``front.py`` authenticates each request and runs one of
``operations/``. ``fast_path.py`` is a shortcut for simple GetItem and PutItem requests.
"""
