"""The kinds of probe (DynamoDB, HTTP, TCP, TLS, DNS and Python): their requests and response validation."""
