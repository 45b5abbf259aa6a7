"""Translate other monitors' configurations, and lists of URLs, into services of ``fivenines.yaml``.

Each source's modules turn its files into the entries of :mod:`.model`; :mod:`.plan` turns those into additions to the
file. Nothing here uses the network.
"""
