"""Failure drills: inject faults from a scenario file and check that the expected incidents and pages follow.

Read ``run.py`` first, with an example such as ``scenarios/zone-power-off.yaml``. ``scenario.py`` defines the file format,
and ``verdict.py`` decides whether a drill passed. Random power-offs and the loss of a region have their own runners,
``power_off_run.py`` and ``region_loss_run.py``.
"""
