"""Make a world from a seed. ``generate`` chooses among the plots of the other modules."""
