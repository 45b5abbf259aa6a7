"""Read the values of variables that ``up`` has saved, without loading the configuration's models (shell)."""

import json
from pathlib import Path

from fivenines_core.model.masking import Secret, register_secrets

VARIABLES = "variables.json"


def saved_variables(state_dir: Path) -> dict[str, str]:
    """Return the variables with which ``up`` last ran here, if this user may read them, and mask their secrets."""
    try:
        saved = json.loads((state_dir / VARIABLES).read_bytes())
        register_secrets(Secret(*secret) for secret in saved["secrets"])
        return dict(saved["values"])
    except OSError, ValueError, KeyError, TypeError:
        return {}
