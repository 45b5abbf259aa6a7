"""Everything that the alarm engine knows of the data of earlier releases. The rest of ``cfa`` knows only today's shapes.

* ``database/`` has the numbered steps that rewrite the engine's database, once, when the engine becomes active.
* ``snapshots/`` converts the evaluator's saved state for those steps.
* ``readers/`` converts decoded values of any age. The steps use it, and so does the code that reads a file which is
  never rewritten, such as a sent report.
"""
