"""Validation of incoming batches of results: each is accepted, recognised as a duplicate, or rejected with a reason."""
