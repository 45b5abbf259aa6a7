"""Global tables, item by item: versions, the last writer, and consensus between regions."""
