"""Play a world twice, with a difference that must not matter."""
