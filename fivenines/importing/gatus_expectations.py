"""Turn the conditions of one Gatus endpoint into the expectations of a check (pure).

For example, ``[STATUS] == 200`` becomes ``status: 200``, and ``[BODY].state == UP`` becomes an entry of ``require``.
The user is told of every difference: ``entry.changes`` gets those that affect what counts as healthy, and
``entry.notes`` the others.
"""

import re
from collections.abc import Sequence
from dataclasses import replace

from fivenines.importing.gatus_conditions import Condition, json_path, number, parse_condition, whole_number
from fivenines.importing.model import Entry, Settings
from fivenines.importing.patterns import escape, from_glob
from fivenines.importing.requests import CERTIFICATE_NOTE
from fivenines.importing.texts import (
    ALL_STATUSES,
    VARIABLE,
    certificate_days,
    has_variable,
    json_spellings,
    one_or_list,
    status_setting,
)

_RCODES = ("NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED")
_JOINED = re.compile(r" (&&|\|\|) (?=(?:len\(|has\()?\[[A-Z_]+\])")
"""The ``&&`` or ``||`` before a further condition, as in ``[STATUS] == 200 || [STATUS] == 404``."""
_COLLECTION = re.compile(r"\[.+\]|\{\".+\}")
"""A value that looks like a JSON list or object."""
_PLAIN_RECORDS = ("A", "AAAA", "CNAME", "MX", "NS", "PTR", "TXT")
"""The types for which Gatus' ``[BODY]`` is the value that ends the record."""


class Expectations:
    """Collects the settings for an endpoint's conditions, and records each difference on the entry.

    ``kind`` is the URL's scheme, with ``http`` for https too, and ``dns`` for a query of ``record_type``.
    """

    def __init__(self, entry: Entry, kind: str, texts: Sequence[str], record_type: str) -> None:
        """Translate the conditions ``texts``. Raises ``ValueError`` if no check can stand for them."""
        self._entry, self._kind, self._record_type = entry, kind, record_type
        # Every HTTP status and DNS response code is accepted until a condition rules it out.
        self._statuses = _candidate_statuses(texts)
        self._rcodes = list(_RCODES)
        self._lists: dict[str, list[str]] = {}
        """The settings to which several conditions can each add a value, such as ``require``."""
        self._settings: Settings = {}
        self.max_seconds = float("inf")
        self.addresses: list[str] = []
        """The addresses that the host name must resolve to."""
        self.reply_patterns: list[str] = []
        """Patterns for what a TCP server replies."""
        if not texts:
            raise ValueError("it has no conditions, which Gatus refuses too")
        self._conditions = [condition for text in texts for condition in self._parse(text)]
        dropped = [condition for condition in self._conditions if not self._translate(condition)]
        entry.changes += [f"the condition {condition.text} is not imported" for condition in dropped]
        has_lost_all = len(dropped) == len(self._conditions)
        has_lost_body = any(condition.placeholder == "BODY" for condition in dropped)
        if has_lost_all or (has_lost_body and self._accepts_any_response):
            lost = ", ".join(condition.text for condition in dropped) or ", ".join(texts)
            raise ValueError(f"{lost} cannot be imported, and without that the check would accept any response")
        if self._conditions and all(condition.holds_without_response for condition in self._conditions):
            entry.changes.append("Gatus shows it as up while it is unreachable; here that is a failure")
        if kind in ("grpc", "grpcs") and not any(condition.placeholder == "BODY" for condition in self._conditions):
            entry.changes.append("Gatus accepts any health status; here it must be SERVING")
        if not self._statuses or not self._rcodes:
            raise ValueError("no response can meet all its conditions")

    @property
    def settings(self) -> Settings:
        """The settings of the check."""
        settings = self._settings | {key: one_or_list(values) for key, values in self._lists.items()}
        if self._kind == "http":
            return {"status": status_setting(self._statuses)} | settings
        if self._kind == "dns" and self._rcodes != ["NOERROR"]:
            settings["expect_rcode"] = one_or_list(self._rcodes)
        return settings

    @property
    def _accepts_any_response(self) -> bool:
        """True for an HTTP or DNS check that requires nothing of the response."""
        if self._kind not in ("http", "dns") or self._lists or self._settings.keys() - {"min_days"}:
            return False
        return self._statuses >= set(ALL_STATUSES) and len(self._rcodes) == len(_RCODES)

    def _parse(self, text: str) -> list[Condition]:
        """Parse one condition. Gatus has no ``&&`` and ``||``; they are read as their author meant them."""
        # The split keeps the joiners, so conditions are at the even indexes and && or || at the odd ones.
        pieces = _JOINED.split(text)
        parsed = [parse_condition(piece) or self._parse_unspaced(piece) for piece in pieces[::2]]
        conditions = [condition for condition in parsed if condition]
        joiners = set(pieces[1::2])
        if joiners == {"||"} and all(parsed):
            conditions = _alternatives(conditions)
        if not conditions or not all(parsed) or len(joiners) > 1:
            self._entry.changes.append(f"the condition {text} is not imported")
            return []
        if joiners:
            self._entry.changes.append(f"Gatus has no {joiners.pop()} and misreads {text}; it is imported as meant")
        return conditions

    def _parse_unspaced(self, text: str) -> Condition | None:
        """Parse a condition such as ``[STATUS]==200``, by putting spaces around its first operator."""
        if condition := parse_condition(re.sub(r"\s*([=!<>]=|[<>])(?!=)\s*", r" \1 ", text, count=1)):
            self._entry.changes.append(f"Gatus needs spaces around the operator in {text}; it is imported as meant")
        return condition

    def _translate(self, condition: Condition) -> bool:
        """Add the settings for one condition. Like its helpers, return False if it cannot be translated."""
        if condition.placeholder == "BODY":
            return self._body(condition)
        if condition.placeholder == "STATUS" and has_variable(condition.value):
            # Without this condition, the check would pass on a 500.
            condition = replace(condition, value=VARIABLE.sub(lambda match: match[2] or "200", condition.value))
            self._entry.changes.append(f"{condition.text} is taken to compare with {condition.value}")
        if condition.function or condition.path or has_variable(condition.value):
            return False
        match condition.placeholder, self._kind:
            case "STATUS", "http":
                self._statuses = {status for status in self._statuses if condition.holds(str(status))}
            case "STATUS", "ssh":
                # Over SSH, [STATUS] is an exit status. A condition that accepts success needs no setting.
                return condition.holds("0")
            case "DNS_RCODE", "dns":
                self._rcodes = [rcode for rcode in self._rcodes if condition.holds(rcode)]
            case "CONNECTED", _:
                if not condition.holds("true"):
                    raise ValueError(f"{condition.text} expects a failure, which no check can")
            case "RESPONSE_TIME", _ if condition.operator in ("<", "<=") and whole_number(condition.value) > 0:
                self.max_seconds = min(self.max_seconds, whole_number(condition.value) / 1000)
                self._entry.notes.append("[RESPONSE_TIME] became within, which also counts connecting and the body")
            case "CERTIFICATE_EXPIRATION", "http" | "tls" | "starttls" if condition.operator in (">", ">="):
                self._certificate(condition)
            case "IP", _ if condition.operator == "==" and re.fullmatch(r"[0-9a-fA-F.:]+", condition.value):
                self.addresses.append(condition.value)
            case _:
                return False
        return True

    def _certificate(self, condition: Condition) -> None:
        if number(condition.value) is None:
            self._entry.changes.append(f"Gatus reads {condition.value} as 0 in {condition.text}; the default applies")
            return
        days = certificate_days(whole_number(condition.value) / 1000)
        self._settings["min_days"] = max(days, self._settings.get("min_days", 0))
        self._entry.notes.append(CERTIFICATE_NOTE)

    def _body(self, condition: Condition) -> bool:
        if condition.value in ('""', "''"):
            self._entry.changes.append(f"Gatus compares with the quote marks in {condition.text}; imported as meant")
            condition = replace(condition, value="")
        elif re.fullmatch(r"""(["']).*\1""", condition.value):
            self._entry.notes.append(f"as in Gatus, the quote marks in {condition.text} are part of the value")
        if self._kind == "http":
            return self._json(condition) if condition.path or condition.function else self._text(condition)
        if self._kind in ("grpc", "grpcs"):
            return condition.path == ".status" and condition.operator == "==" and condition.value == "SERVING"
        if self._kind == "dns" and condition.function == "len" and not condition.path:
            return self._answer_length(condition)
        if condition.path or condition.function or not condition.is_equality:
            return False
        if self._kind == "dns":
            return self._record_type in _PLAIN_RECORDS and self._record(condition)
        if self._kind in ("tcp", "tls") and condition.operator == "==":
            self.reply_patterns.append(_value_pattern(condition, r"^\s*", r"\s*$"))
            return True
        return False

    def _answer_length(self, condition: Condition) -> bool:
        """Translate ``len([BODY])`` of a DNS answer, if it only asks whether there is a record."""
        holds_for_records = {condition.holds(str(length)) for length in range(1, 256)}
        if holds_for_records != {not condition.holds("0")}:
            return False
        self._expect_records(wanted=not condition.holds("0"))
        return True

    def _expect_records(self, *, wanted: bool) -> None:
        """Require at least one record, or none at all, as for a name that must not be public."""
        if wanted:
            self._settings["min_answers"] = 1
        else:
            self._settings.setdefault("answers", {}).setdefault("none", []).append(".")

    def _record(self, condition: Condition) -> bool:
        """Expect a DNS record. Its value ends the line, after the type, an MX priority or a quote mark."""
        wanted = condition.operator == "=="
        if not condition.value:
            self._expect_records(wanted=not wanted)  # an empty body means no record
            return True
        pattern = _value_pattern(condition, r'\tIN\t\w+\t(?:\d+ |")?', '"?$')
        self._settings.setdefault("answers", {}).setdefault("any" if wanted else "none", []).append(pattern)
        self._entry.changes.append("[BODY] is compared with every record of a DNS answer; Gatus takes the last one")
        return True

    def _text(self, condition: Condition) -> bool:
        """Compare the whole body."""
        if not condition.is_equality:
            return self._order(condition, "$")
        wanted = condition.operator == "=="
        if not condition.value:
            self._add("lacks_pattern" if wanted else "expect_body_pattern", r"\S")
        elif part := re.fullmatch(r"\*([^*?\[\\]+)\*", condition.glob or ""):
            # A glob of the form *text* is a plain search for the text.
            self._add("expect_body" if wanted else "lacks", part[1])
        elif wanted and condition.glob is None and condition.options == [condition.value]:
            # The setting holds one value, so a second condition with another value is not imported.
            return bool(self._settings.setdefault("expect_whole_body", condition.value) == condition.value)
        else:
            self._add("expect_body_pattern" if wanted else "lacks_pattern", _value_pattern(condition, r"^\s*", r"\s*$"))
        return True

    def _json(self, condition: Condition) -> bool:
        path = json_path(condition.path)
        if condition.function == "has":
            return self._presence(condition, path)
        if condition.function == "len" and not condition.path:
            return self._body_length(condition)
        subject = f"len({path})" if condition.function else path
        if condition.holds_without_response and not self._is_required(condition.path):
            self._entry.changes.append(f"{condition.text} holds in Gatus if the field is missing; here that fails")
        if not condition.is_equality:
            return self._order(condition, subject)
        negation = "not " if condition.operator == "!=" else ""
        if condition.glob is not None:
            self._add("require", f"{subject} {negation}matches '{from_glob(condition.glob)}'")
            return True
        if any(_COLLECTION.fullmatch(option) for option in condition.options):
            self._entry.changes.append(f"{condition.text} now compares a text; Gatus also prints lists and objects")
        if has_variable(condition.value):
            self._entry.changes.append(f"{condition.text} now compares a text; for a number, remove the quote marks")
        spellings = [spelling for option in condition.options for spelling in json_spellings(option)]
        if condition.function:
            spellings = [spelling for spelling in spellings if spelling.isdigit()]
        if len(spellings) == 1:
            self._add("require", f"{subject} {condition.operator} {spellings[0]}")
        elif spellings:
            self._add("require", f"{subject} {negation}in [{', '.join(spellings)}]")
        return bool(spellings)

    def _presence(self, condition: Condition, path: str) -> bool:
        """Translate ``has(…)``, unless the condition gives the same result whether or not the field is there."""
        if (wanted := condition.holds("true")) == condition.holds("false"):
            return False
        if condition.path:
            self._add("require", f"has({path})" if wanted else f"not has({path})")
        else:
            self._add("expect_body_pattern" if wanted else "lacks_pattern", r"\S")
        return True

    def _body_length(self, condition: Condition) -> bool:
        """Translate ``len([BODY])``. Gatus counts the items of a JSON list, and the bytes of any other body."""
        if not condition.holds("0") and condition.holds("1") and condition.operator in (">", ">=", "!="):
            # The condition only asks for a length above zero, so reject an empty body and an empty list.
            self._add("lacks_pattern", r"\A(\[\s*\])?\Z")
            return True
        self._entry.changes.append(f"{condition.text} now needs a JSON body; of any other, Gatus counts the bytes")
        return self._order(condition, "len($)")

    def _order(self, condition: Condition, subject: str) -> bool:
        """Require that the number at the JSON path ``subject`` meets the condition. ``$`` is the whole body.

        Gatus cuts off fractions, so for it ``> 5`` begins at 6.
        """
        operator, limit = condition.operator, number(condition.value)
        if limit is None:
            return False
        if limit != int(limit):
            self._entry.changes.append(f"Gatus cuts off the fraction in {condition.text}; it is imported as meant")
        elif operator in (">", "<=") and limit >= 0 and not condition.function:
            # "> 5" becomes ">= 6", and "<= 5" becomes "< 6". A length has no fraction, so it needs no such change.
            operator = ">=" if operator == ">" else "<"
            limit += 1
        self._add("require", f"{subject} {operator} {int(limit) if limit == int(limit) else limit}")
        return True

    def _is_required(self, path: str) -> bool:
        """Return True if some condition fails in Gatus when the field at ``path`` is missing."""
        return any(other.path == path and not other.holds_without_response for other in self._conditions)

    def _add(self, key: str, value: str) -> None:
        self._lists.setdefault(key, []).append(value)


def _candidate_statuses(texts: Sequence[str]) -> set[int]:
    """Return the standard statuses, and those above 599 that a condition asks for by number."""
    named = " ".join(text for text in texts if "[STATUS]" in text and "==" in text)
    return {*ALL_STATUSES, *map(int, re.findall(r"\b[6-9]\d\d\b", named))}


def _alternatives(conditions: list[Condition]) -> list[Condition]:
    """Join alternatives into one ``X == any(a, b)``, or return an empty list if that is not possible.

    Conditions on ``[STATUS]`` may have any operator, because all statuses can be listed. Others must all be ``==`` with
    the same left side. None may use ``pat()``.
    """
    first = conditions[0]
    if first.placeholder == "STATUS" and all(other.placeholder == "STATUS" for other in conditions):
        codes = sorted(_candidate_statuses([other.text for other in conditions]))
        options = [str(code) for code in codes if any(other.holds(str(code)) for other in conditions)]
    elif all(other.operator == "==" and _left_side(other) == _left_side(first) for other in conditions):
        options = [option for other in conditions for option in other.options]
    else:
        return []
    if any(other.glob is not None for other in conditions):
        return []
    return [replace(first, operator="==", value=f"any({', '.join(options)})")]


def _left_side(condition: Condition) -> tuple[str, str, str]:
    return condition.function, condition.placeholder, condition.path


def _value_pattern(condition: Condition, start: str, end: str) -> str:
    """Return a pattern for the condition's value between ``start`` and ``end``."""
    if condition.glob is not None:
        return from_glob(condition.glob, start, end)
    options = "|".join(map(escape, condition.options))
    return f"{start}(?:{options}){end}" if len(condition.options) > 1 else f"{start}{options}{end}"
