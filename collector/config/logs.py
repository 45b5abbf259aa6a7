"""Settings for the access logs whose requests the collector counts."""

import re
from pathlib import Path
from typing import Annotated, Any

from pydantic import AfterValidator, BeforeValidator, Field

from collector.config.scrape import Matching, SortedRequests
from collector.config.selector import Matcher, format_matchers, matchers_in, validate_pattern
from fivenines_core.model.health_checks import HEALTH_CHECKERS, MONITORING_WORDS
from fivenines_core.model.input_kinds import ListOf
from fivenines_core.model.settings import File, Holds, Public, Unset
from fivenines_core.wire.series import target_name
from fivenines_core.wire.traffic import TrafficSource

# These find the status and the time in a log format: nginx's ``$status`` and ``$time_local``, Apache's ``%>s`` and
# ``%t``, or the columns ``sc-status`` and ``time`` in the ``#Fields:`` line of a W3C log.
_STATUS = re.compile(r"\$\{?status\b|%[<>]?s\b|^#Fields:.*sc-status")
_TIME = re.compile(r"\$\{?(time_local|time_iso8601|msec)\b|%(\{[^}]*\})?t|^#Fields:.*time")
ONLY_A_TIME = re.compile(r"%\{[^}]+\}t")
"""A format such as ``%{%d/%m/%Y %H:%M:%S}t``, which only says how the times in a known format are written."""
_EXAMPLE = "{time: ts, status: response.code, host: vhost}"


def _as_mapping(text: str) -> dict[str, str]:
    """Parse a mapping that was typed on the command line, such as ``{time: @timestamp, status: response.code}``.

    Unlike in YAML, a key such as @timestamp needs no quotes.
    """
    pairs = (pair.partition(":") for pair in text.strip().strip("{}").split(",") if pair.strip())
    return {field.strip("\"' \n"): key.strip("\"' \n") for field, _, key in pairs}


def _require_text_or_mapping(setting: Any) -> Any:
    # A text in braces is a mapping, unless it is a log format that writes JSON, such as {"status": "$status"}.
    if isinstance(setting, str) and setting.lstrip().startswith("{") and not _STATUS.search(setting):
        setting = _as_mapping(setting)
    texts = setting.values() if isinstance(setting, dict) else [setting]
    if not all(isinstance(text, str) and text.strip() for text in texts):
        raise ValueError(f"write the text of nginx's log_format in quotes, or the keys of JSON lines, as in {_EXAMPLE}")
    return setting


def _require_time_and_status(setting: str | dict[str, str]) -> str | dict[str, str]:
    if isinstance(setting, dict):
        if not setting.keys() >= {"time", "status"}:
            raise ValueError(f"name at least the keys of time and status, as in {_EXAMPLE}")
        return setting
    if not (_STATUS.search(setting) and _TIME.search(setting)) and not ONLY_A_TIME.fullmatch(setting):
        raise ValueError(
            "a log format needs $status, and one of $time_local, $time_iso8601 and $msec, or Apache's %>s and %t; "
            "in a shell, put it in single quotes"
        )
    return setting


LineFormat = Annotated[
    str | dict[str, str],
    BeforeValidator(_require_text_or_mapping),
    AfterValidator(_require_time_and_status),
    Holds.PUBLIC,
    Unset.STAYS,
]
LogPath = Annotated[Path, File.NONE]
GOOD_DESCRIPTION = 'The 4xx responses in a log that count as successes, such as status=~"4..". The others are left out.'
FORMAT_DESCRIPTION = (
    "The format of a log that is not recognised: the text of nginx's log_format or of Apache's LogFormat, or a mapping "
    "from fields to the keys of JSON or the columns of CSV."
)
SkipPattern = Annotated[str, Field(min_length=1), AfterValidator(validate_pattern), Holds.PUBLIC]
SKIP_DESCRIPTION = "A regular expression for further lines of a log that are no requests, and so are not unreadable."


class LoggedRequests(SortedRequests):
    """The access log of one service's servers or of its load balancer, and the meaning of its lines."""

    service: Public = Field(min_length=1, max_length=64)
    counted_by: TrafficSource = Field("clients", description="Who writes the log: the servers, or their callers.")
    files: tuple[LogPath, ...] = Field(
        (), description="File names or glob patterns. Without any, the lines are pushed."
    )
    format: LineFormat | None = Field(None, description=FORMAT_DESCRIPTION)
    skip: SkipPattern | None = Field(None, description=SKIP_DESCRIPTION)
    total: Matching | None = Field(None, description="The fields of the lines that belong to the service.")
    bad: Matching | None = Field(
        None, description="The fields of failed requests. By default, those with a 5xx status."
    )
    good: Matching | None = Field(None, description=GOOD_DESCRIPTION)
    fails_after_seconds: float | None = Field(None, gt=0, description="A success that takes this long has failed.")
    slow_ms: float | None = Field(None, gt=0, description="The service's `slow`, at which one latency bucket ends.")
    past_seconds: float = Field(0.0, ge=0, description="How much to read of the time before counting began.")
    past_files: Annotated[tuple[LogPath, ...], ListOf.NAMES] = Field(
        (), description="For pushed lines, the copies of the servers' files from which the past is read."
    )

    @property
    def name(self) -> str:
        """The name of the log among the collector's targets."""
        return target_name(self.service, self.counted_by, "log")

    @property
    def wanted_health_checks(self) -> tuple[str, ...]:
        """The conditions that name a health check, such as ``path="/health"``. Only such health checks count."""
        matchers = filter(_names_a_health_check, matchers_in(self.total, self.bad, self.good))
        return tuple(format_matchers((matcher,)) for matcher in matchers)


def _names_a_health_check(matcher: Matcher) -> bool:
    words = {"path": MONITORING_WORDS, "user_agent": HEALTH_CHECKERS}.get(matcher.label, ())
    return matcher.operator in ("=", "=~") and any(word in matcher.value for word in words)
