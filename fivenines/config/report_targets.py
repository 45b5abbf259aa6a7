"""Read where a report goes: mail addresses, folders and buckets, also if several share one text (pure)."""

import re
from typing import Any

from fivenines_core.io.yaml_values import expand_home
from fivenines_core.model.name_lists import split_names, with_bare_addresses

_ADDRESS_AND_REST = re.compile(r"(?P<address>[^\s/@]+@[^\s/]+) +(?P<rest>.+)")
"""A mail address that only blanks separate from what follows, as in ``ann@example.org ./my reports``."""


def split_targets(text: str) -> list[str]:
    """Return the targets in a text. Its mail addresses stay together, so that they get one mail.

    For example, ``ann@example.org, ./reports, bob@example.org`` gives ``ann@example.org, bob@example.org`` and
    ``./reports``. But ``./reports/north, south`` is one folder.
    """
    pieces: list[str] = []
    for piece in split_names(with_bare_addresses(text)):
        # A folder's name may have blanks, so they separate only after a mail address at the start of a piece.
        if match := _ADDRESS_AND_REST.fullmatch(piece):
            pieces += [match["address"], match["rest"]]
        else:
            pieces.append(piece)
    # A folder's name may have a comma, so a comma alone does not make a list.
    is_list = any(map(_is_mail, pieces)) or any(map(is_unmistakable, pieces[1:]))
    if _is_mail(text) or not is_list:
        return [text]
    addresses = ", ".join(filter(_is_mail, pieces))
    places = [piece for piece in pieces if not _is_mail(piece)]
    return [addresses, *places] if addresses else places


def target_settings(target: str) -> dict[str, Any]:
    """Return the settings for one target. Raises ``ValueError`` if it is none."""
    if target.startswith("s3://"):
        return {"bucket": target}
    if _is_mail(target):
        return {"addresses": target}
    folder = target.removeprefix("file://")
    is_like_a_domain = "." in folder.strip(".") and "/" not in folder
    if not folder or "://" in folder or is_like_a_domain:
        raise ValueError("write a mail address (boss@example.org), a folder (./reports) or s3://BUCKET/PREFIX")
    return {"folder": expand_home(folder)}


def is_unmistakable(target: str) -> bool:
    """Return whether a text can only be meant as a mail address, a path or a bucket."""
    return _is_mail(target) or target.startswith((".", "/", "~", "s3://", "file://"))


def _is_mail(target: str) -> bool:
    return "@" in target and "/" not in target
