"""Probes of DynamoDB tables: requests, response validation and read-after-write checks."""
