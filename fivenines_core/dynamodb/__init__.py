"""What the collector and the alarm engine share only for DynamoDB: the format of bulk counters."""
