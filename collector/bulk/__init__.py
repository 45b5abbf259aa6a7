"""Public import path for the sender of bulk counters. The code is in :mod:`collector.dynamodb.bulk`."""
