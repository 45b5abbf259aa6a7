"""Uptime."""
