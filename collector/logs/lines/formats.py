"""Choose the formats to try on a log's lines from its ``format`` setting (pure)."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from collector.config.logs import ONLY_A_TIME
from collector.logs.lines.apache import from_apache
from collector.logs.lines.entries import KeyedFormat, Keys
from collector.logs.lines.free_formats import FREE_FORMATS
from collector.logs.lines.json_format import JsonFormat
from collector.logs.lines.keyed_formats import (
    JSON_KEYS,
    PAIR_KEYS,
    given_keys,
    labelled_values,
    object_behind_a_prefix,
    pairs,
)
from collector.logs.lines.log_format import LogFormat
from collector.logs.lines.tables import W3C_HEADER, table_format
from collector.logs.lines.templates import custom_format
from collector.logs.lines.text_formats import TEXT_FORMATS

type FormatSetting = str | Mapping[str, str] | None


@dataclass(frozen=True, slots=True)
class Formats:
    """An ``exact`` format must match from the start of a line. A ``loose`` one is looked for behind any prefix."""

    exact: Sequence[LogFormat] = ()
    loose: Sequence[LogFormat] = ()
    keys: Keys | None = None
    header: str = ""
    """The keys or the W3C header that the setting gives."""
    time_format: str = ""
    """The form of the times, if the setting gives nothing else."""

    def under(self, header: str) -> list[LogFormat]:
        """Return the format of a table with this header, or nothing if it is none."""
        table = table_format(header, self.keys)
        return [table] if table else []


def formats_for(setting: FormatSetting) -> Formats:
    """Return the formats for a setting, or all known ones."""
    if setting is None:
        return Formats(
            exact=[*TEXT_FORMATS, JsonFormat(JSON_KEYS), KeyedFormat(labelled_values, PAIR_KEYS)],
            loose=[KeyedFormat(object_behind_a_prefix, JSON_KEYS), KeyedFormat(pairs, PAIR_KEYS), *FREE_FORMATS],
        )
    if isinstance(setting, str) and ONLY_A_TIME.fullmatch(setting):
        _, conventions = from_apache(setting)
        return replace(formats_for(None), time_format=conventions.time_format)
    if isinstance(setting, str):
        return Formats(header=setting) if setting.startswith(W3C_HEADER) else Formats(exact=[custom_format(setting)])
    keys = given_keys(setting)
    return Formats(
        exact=[JsonFormat([keys]), KeyedFormat(labelled_values, [keys])],
        loose=[KeyedFormat(object_behind_a_prefix, [keys]), KeyedFormat(pairs, [keys])],
        keys=keys,
    )
