"""One row a service: its state, its figures and its history."""
