"""The clients behind the kinds of check that are not HTTP. A module that needs an extra is imported only on demand."""
