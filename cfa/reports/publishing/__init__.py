"""Decide when reports are due, keep them on disk and deliver them to their receivers."""
