"""The report that comes by itself: its schedule, the process that makes it, and its delivery."""
