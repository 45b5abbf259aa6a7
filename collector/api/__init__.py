"""The collector's network interfaces: HTTP routes with their tokens and limits, and intake from NATS JetStream."""
