"""Notification delivery: plan the messages for each incident event, store them in an outbox, and send with retries."""
