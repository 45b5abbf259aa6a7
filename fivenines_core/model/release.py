"""The number of this release (pure).

The package's metadata is built from it. Read it here, because a checkout's metadata is stale until the next install.
"""

__version__ = "0.7.0"
