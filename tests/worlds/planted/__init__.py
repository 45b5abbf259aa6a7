"""Faults to plant in the product, to show that the worlds find them."""
