"""What is monitored: services, their checks, and the subjects that results are about."""
