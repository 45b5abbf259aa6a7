"""Code that all components share. It imports no other package of fivenines."""
