"""Parse the ``report`` shorthand (schedule and recipients of the weekly report) into ``cfa.report`` (pure)."""

from collections.abc import Iterable
from typing import Annotated, Any

from pydantic import BeforeValidator, Field

from cfa.config.report import Receiver, Schedule
from fivenines.config.notify import Mail
from fivenines_core.io.yaml_values import expand_home


class To(Receiver):
    """A recipient of the report; ``mail`` has the same form as under ``notify``."""

    mail: Mail | None = Field(
        None,
        description="A mail address, or a mapping with the keys `to` and `server`. The mapping may also have "
        "`from`, `username`, `password_file` and `security`.",
    )


def _expand_receiver(value: Any) -> Any:
    """Expand a recipient in shorthand (a mail address, a folder or an ``s3://`` URL) into a mapping of settings."""
    match value:
        case {"mail": {"to": to} as mail} if len(value) == len(mail) == 1:
            return {"addresses": to}
        case {"mail": str() | list() as to} if len(value) == 1:
            return {"addresses": to}
        case str() if value.startswith("s3://"):
            return {"bucket": value}
        case str() if "@" in value and "/" not in value:
            return {"addresses": value.removeprefix("mailto:")}
        case str():
            folder = value.removeprefix("file://")
            if not folder or "://" in folder or ("." in folder.strip(".") and "/" not in folder):
                raise ValueError("write a mail address (boss@example.org), a folder (./reports) or s3://BUCKET/PREFIX")
            return {"folder": expand_home(folder)}
    return value


def _as_list(value: Any) -> Any:
    return value if isinstance(value, list) else [] if value is None else [value]


_To = Annotated[To, BeforeValidator(_expand_receiver)]


class WeeklyReport(Schedule):
    """The schedule and recipients of the weekly report (docs/guide/report.md)."""

    to: Annotated[tuple[_To, ...], BeforeValidator(_as_list, json_schema_input_type=str | To | list[str | To])] = Field(
        (),
        description="The mail addresses, folders or s3://BUCKET/PREFIX locations that receive the report. If "
        "empty, the report is only listed in the console.",
    )

    def settings(self, services: Iterable[str]) -> dict[str, Any]:
        """Return the values for ``cfa.report``, covering the given services."""
        values = self.model_dump(mode="json", exclude={"time_zone"} - self.model_fields_set)
        for receiver in values["to"]:
            if mail := receiver.pop("mail"):
                receiver["smtp"] = mail["smtp"]
        return values | {"services": list(services)}
