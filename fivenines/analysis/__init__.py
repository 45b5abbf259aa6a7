"""Read recorded uptime, counts and incidents as pandas data frames (shell). See ``docs/guide/trends.md``.

>>> from fivenines import analysis
>>> data = analysis.from_files(".fivenines")  # doctest: +SKIP
>>> data.uptime("2026-11", every="week")  # doctest: +SKIP
>>> data.availability("2026-W47", by=["service", "location"])  # doctest: +SKIP
"""

from fivenines.analysis.dataset import Dataset
from fivenines.analysis.sources import from_collector, from_config, from_files

__all__ = ["Dataset", "from_collector", "from_config", "from_files"]
