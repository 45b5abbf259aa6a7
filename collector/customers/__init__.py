"""Public import path for the botocore hook. The code is in :mod:`collector.dynamodb.sdk`."""
