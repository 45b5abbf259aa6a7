"""The alarm engine's SQLite database, ``cfa.sqlite``: ``database`` opens it, each ``*_rows`` mixin adds queries."""
