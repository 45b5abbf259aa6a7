"""Code that all components share. It imports no other package of fivenines."""

__version__ = "0.2.0"
"""The release. The package metadata is built from it, but in a checkout that lags behind until the next install."""
