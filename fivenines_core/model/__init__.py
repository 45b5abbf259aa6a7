"""The model of monitored services, their checks, and the resources that results are about."""
