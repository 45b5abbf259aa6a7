"""Receive request counts from client programs: AWS SDK monitoring, a botocore hook, OTLP and remote write."""
