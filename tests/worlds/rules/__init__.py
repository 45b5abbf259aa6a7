"""Judge the record of a world. ``oracle`` applies the rules of the other modules."""
