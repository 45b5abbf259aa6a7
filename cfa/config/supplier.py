"""The setting that says who sends the customers' reports."""

from pathlib import Path
from typing import Annotated

from pydantic import Field

from cfa.config.destinations import Frozen
from fivenines_core.model.settings import File, Public


class Supplier(Frozen):
    """Your company, as it appears on public reports."""

    name: Public = Field("", max_length=100, description="Your company's name.")
    logo_file: Annotated[Path, File.LOGO] | None = Field(
        None, description="Your logo: a PNG, JPEG, WebP or SVG file of up to 1 MB."
    )
