"""Public import path for the botocore hook: re-exports :mod:`collector.dynamodb.sdk.botocore_hook` (shell)."""

from collector.dynamodb.sdk.botocore_hook import *  # noqa: F403
