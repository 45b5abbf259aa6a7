"""Alarms that only DynamoDB and the bundled store need. Skip this folder unless you work on those.

The rest of the alarm engine reaches it only through :mod:`cfa.engine.dynamodb_wiring`.
"""
