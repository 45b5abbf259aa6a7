"""Remove the settings that no longer exist from ``resolved.json`` and ``given.json`` of an earlier release (pure).

``fivenines up`` writes both files anew at each start. Until then, commands that read the state directory need them.
"""

import json


def in_current_form(saved: str) -> str:
    """Return the JSON of saved settings without the dead ones that releases up to 0.7.0 have written.

    A damaged text is returned as it is, so that whoever loads it can say what is wrong.
    """
    try:
        settings = json.loads(saved)
        settings["cfa"].pop("zones", None)
        settings["cfa"].pop("endpoints", None)
        for counter in settings["collector"].get("service_counters", ()):
            counter.pop("asked", None)
    except ValueError, LookupError, TypeError, AttributeError:
        return saved
    return json.dumps(settings, ensure_ascii=False)
