"""Inputs that only DynamoDB and the bundled store have. Skip this folder unless you work on those.

The rest of the collector reaches it only through :mod:`collector.dynamodb_wiring`.
"""
