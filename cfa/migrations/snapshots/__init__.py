"""Convert the snapshots of earlier releases. Begin with ``conversion``."""
