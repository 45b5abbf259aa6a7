"""What was seen, counted: the cube, its windows, the last minute, the attempts, and how improbable they are."""
