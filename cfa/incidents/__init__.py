"""An incident's life: states, silences, acknowledgements, and who is told."""
