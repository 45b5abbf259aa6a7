"""Worlds with traffic that each play one sentence of the manual, and list the messages that it promises.

The general rules must hold whatever happens, so they leave wide margins. A script knows its story, and needs few.
"""
