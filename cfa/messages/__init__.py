"""Words an incident for people. Destinations, the API and reports lay out what this package writes.

A field called ``lead`` is a message's first paragraph. The leads of the glossary, which say where failed requests are,
become the facts under ``where``.
"""
