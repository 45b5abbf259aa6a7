"""Parse the ``report`` shorthand (schedule and recipients of the weekly report) into ``cfa.report`` (pure)."""

from collections.abc import Iterable
from typing import Annotated, Any

from pydantic import BeforeValidator, Field

from cfa.config.report import Receiver, Schedule
from fivenines.config.notify import Mail
from fivenines_core.io.yaml_values import at_home


class To(Receiver):
    """A recipient of the report; ``mail`` has the same form as under ``notify``."""

    mail: Mail | None = Field(
        None, description="an address, or to and server; optional: from, username, password_file, security"
    )


def _receiver(given: Any) -> Any:
    match given:
        case {"mail": {"to": to} as mail} if len(given) == len(mail) == 1:
            return {"addresses": to}
        case {"mail": str() | list() as to} if len(given) == 1:
            return {"addresses": to}
        case str() if given.startswith("s3://"):
            return {"bucket": given}
        case str() if "@" in given and "/" not in given:
            return {"addresses": given.removeprefix("mailto:")}
        case str():
            folder = given.removeprefix("file://")
            if not folder or "://" in folder or ("." in folder.strip(".") and "/" not in folder):
                raise ValueError("write a mail address (boss@example.org), a folder (./reports) or s3://BUCKET/PREFIX")
            return {"folder": at_home(folder)}
    return given


def _several(given: Any) -> Any:
    return given if isinstance(given, list) else [] if given is None else [given]


_To = Annotated[To, BeforeValidator(_receiver)]


class WeeklyReport(Schedule):
    """The schedule and recipients of the weekly report (docs/guide/report.md)."""

    to: Annotated[tuple[_To, ...], BeforeValidator(_several, json_schema_input_type=str | To | list[str | To])] = Field(
        (),
        description="mail addresses, folders or s3://BUCKET/PREFIX; if empty, the report is only listed in the console",
    )

    def settings(self, services: Iterable[str]) -> dict[str, Any]:
        """Return the values for ``cfa.report``, covering the given services."""
        values = self.model_dump(mode="json")
        for receiver in values["to"]:
            if mail := receiver.pop("mail"):
                receiver["smtp"] = mail["smtp"]
        return values | {"services": list(services)}
