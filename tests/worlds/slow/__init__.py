"""Worlds in which real requests are slow, alone and around outages."""
