"""Worlds with the events of ordinary life in which one cause must be one page, and a refusal must be noticed."""
