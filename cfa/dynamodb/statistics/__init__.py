"""The statistics that only tables need: evidence in counts, the impact of a failure, and its end."""
