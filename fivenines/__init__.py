"""The top-level package: command line, configuration file, local stack, drills and simulation.

It connects the components (canary, collector, alarm engine, console, bundled store), which live in packages of their
own.
"""
