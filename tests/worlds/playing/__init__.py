"""Play a world in virtual time: the real processes of fivenines, and stand-ins for everything around them."""
