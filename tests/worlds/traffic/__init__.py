"""Worlds whose services have real requests, which their servers and clients count.

``generate`` makes a world from a seed. ``load`` draws its requests, ``exporters`` shows them as counters, and
``collecting`` lets the real scraper read those. ``oracle`` and ``twins`` judge the record.
"""
