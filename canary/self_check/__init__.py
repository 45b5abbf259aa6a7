"""A canary host's checks of its own network, clock and event loop, which decide if its results are trusted."""
