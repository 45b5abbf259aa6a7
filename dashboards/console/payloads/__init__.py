"""The alarm engine's JSON responses, as the structs that the console decodes them into.

Unknown keys are ignored and missing ones default to "not reported", so that a newer alarm engine does not break the
console. A value of the wrong type raises ``msgspec.ValidationError``, but ``parse_incident`` only leaves out that
field. ``docs/reference/api.md`` specifies the API.

These field names recur:

* ``scope``: the thing that is measured or failing, such as ``{"zone": "az1"}``.
* ``verdict``: for availability, the result of comparing it with the objective, such as ``ok`` or ``breach``.
* ``recused``: hosts whose results are not trusted, because they failed their own health checks.
* ``matrix``: the last minute's probe results, as a list of ``Cell``.
"""
