"""The commands of the demo, the drills and the bundled store.

Read ``demo.py`` first, which starts the store and its monitoring, and then ``drill.py``, which rehearses outages on them.
"""
