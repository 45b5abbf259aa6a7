"""Data that components exchange: observations, series, batches and their encodings.

The modules ``api_*`` hold the alarm engine's API, for the engine, the console and the terminal. Their docstrings are
published in ``GET /v1/openapi.json``. These fields recur:

* ``scope``: the thing that is measured or failing, such as ``{"zone": "az1"}``.
* ``verdict``: for availability, the result of comparing it with the objective, such as ``ok`` or ``breach``.
* ``recused``: hosts whose results are not trusted, because they failed their own health checks.
* ``matrix``: the last minute's probe results, as a list of ``Cell``.
"""
