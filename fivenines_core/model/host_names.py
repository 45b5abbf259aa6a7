"""Convert an international host name to the form that is sent (pure)."""

import re
from urllib.parse import unquote

import idna

NO_UNIX_SOCKETS = "Unix sockets are not supported; write a host such as localhost, or check it with a command under run"


def to_ascii_name(name: str) -> str:
    """Convert a name such as ``müller.example`` to ``xn--mller-kva.example``, for DNS, Host headers and TLS.

    See RFC 5891, section 4.4, and RFC 3986, section 3.2.2. ASCII labels are unchanged, even those that are invalid in a
    host name, such as ``_sip``.
    """
    if stray := re.search(r'\$(?!\{)|\{\{|["<>]', name):  # ${NAME} stands in for a variable that is not set here
        raise ValueError(f"a host name has no {stray[0]}; write the name itself, or ${{NAME}} for a variable")
    if unquote(name).startswith(("/", "@")):  # a path or an abstract name, which a URL has percent-encoded
        raise ValueError(NO_UNIX_SOCKETS)
    if name.isascii():
        return name
    labels = idna.uts46_remap(name, std3_rules=False).split(".")
    return ".".join(label if label.isascii() else idna.alabel(label).decode() for label in labels)
