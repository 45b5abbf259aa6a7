"""The phrases that both a detector's summary and the text of a message need."""
