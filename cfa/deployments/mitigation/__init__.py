"""Automatic mitigation: call a configured hook for an incident, such as draining a zone, and undo it afterwards."""
