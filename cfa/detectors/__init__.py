"""Detectors that open incidents: from canary probes (``store``), request counts (``counters``) and fixed ``rules``."""
