"""Tables and text for the terminal, made from the alarm engine's responses."""
