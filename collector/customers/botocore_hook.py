"""Public import path for the botocore hook: re-exports :mod:`collector.clients.botocore_hook` (shell)."""

from collector.clients.botocore_hook import *  # noqa: F403
