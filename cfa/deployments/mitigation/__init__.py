"""What is done about an incident by itself."""
