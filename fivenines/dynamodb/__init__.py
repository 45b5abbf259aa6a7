"""Commands that only DynamoDB needs. Skip this folder unless you work on those.

The other commands reach it only through :mod:`fivenines.embedded.dynamodb_wiring`.
"""
