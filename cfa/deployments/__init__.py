"""Deployment safety: the gate that evaluates a new version, and automatic mitigation of incidents."""
