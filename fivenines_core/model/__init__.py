"""The model of monitored services, their checks, and the subjects of probe results."""
