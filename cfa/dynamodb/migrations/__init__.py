"""Convert what the snapshots of earlier releases hold of the detector for tables."""
