"""Compute the figures of reports and trends from request counts and incidents."""
