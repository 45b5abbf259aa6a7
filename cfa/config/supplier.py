"""The setting that says who sends the customers' reports."""

import re
from pathlib import Path
from typing import Annotated

from pydantic import Field, field_validator

from cfa.config.destinations import check_mail_address
from fivenines_core.model.name_lists import with_bare_addresses
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.settings import File, Frozen, Public

_PLAIN_ADDRESS = re.compile(r"([\w+'&-]+(\.[\w+'&-]+)*@[\w-]+(\.[\w-]+)*)?", re.ASCII)


class Supplier(Frozen):
    """Your company, as it appears on public reports."""

    name: Public = Field("", max_length=100, description="Your company's name.")
    logo_file: Annotated[Path, File.LOGO] | None = Field(
        None, description="Your logo: a PNG, JPEG, WebP or SVG file of up to 1 MB."
    )
    contact: Public = Field(
        "",
        max_length=254,
        description="The mail address for customers' questions. Reports name it, and replies to their mails go there.",
    )
    note: Public = Field(
        "", max_length=1000, description="A paragraph of your own in each report, for example on how to claim a credit."
    )

    @field_validator("contact")
    @classmethod
    def _keep_bare_address(cls, written: str) -> str:
        address = with_bare_addresses(written).strip()
        if address:
            check_mail_address(address, example="support@example.org")
        # Unlike a recipient, whose own mail would fail, it is in a header of every customer's mail.
        if not _PLAIN_ADDRESS.fullmatch(address):
            raise ValueError(f"{address!r} has signs that not every mail program reads; write a plain ASCII address")
        return address

    @field_validator("note")
    @classmethod
    def _without_control_characters(cls, written: str) -> str:
        return "\n".join(map(one_line, written.splitlines())).strip()
