"""Public import path for ``CounterSender``: re-exports :mod:`collector.dynamodb.bulk.sender` (shell)."""

from collector.dynamodb.bulk.sender import *  # noqa: F403
