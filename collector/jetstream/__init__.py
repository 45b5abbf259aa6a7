"""The optional intake of results from NATS JetStream."""
