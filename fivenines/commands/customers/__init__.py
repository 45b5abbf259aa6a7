"""The commands that list the customers and send their reports."""
