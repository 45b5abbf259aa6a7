"""The format of bulk counters, which the collector and the alarm engine share only for DynamoDB."""
