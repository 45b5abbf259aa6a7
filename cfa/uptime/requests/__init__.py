"""Turn counted requests into downtime, by the rules in ``docs/reference/downtime.md``.

Nothing here knows of detectors, pages or incidents, or of when the counts were read.

``counts`` holds one line's requests at one source. ``rules`` turns them into ``downtime``, with the help of ``runs``.
Before that, ``masking`` takes off excused failures. ``everybody`` finds what counts for every tenant, and ``worst``
chooses among the sources in each of the ``sections``. ``end_to_end`` sends many lines through the rules in one call,
and ``comparison`` does the same for that choice.
"""
