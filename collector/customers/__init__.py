"""Receive request counts from customers' programs: AWS SDK monitoring, a botocore hook, OTLP and remote write."""
