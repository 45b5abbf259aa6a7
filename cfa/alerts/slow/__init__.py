"""Make a service's slow responses part of its alert."""
