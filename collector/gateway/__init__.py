"""The gateway: the one port of the centre that joined canaries dial, and the registry of their locations."""
