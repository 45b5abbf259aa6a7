"""The messages and interfaces between the store's components."""
