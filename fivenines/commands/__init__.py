"""The subcommands of ``fivenines``, one module per command group, and their shared helpers.

A command parses its options, calls the package that does the work, and prints the result.
"""
