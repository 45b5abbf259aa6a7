"""Check one setting as its marks demand: the form of its text, or the content of its file (shell).

Marks, such as ``Form.URL`` or ``File.TOKEN``, are annotations on the fields of the configuration's models.
"""

import re
import ssl
from pathlib import Path
from urllib.parse import urlsplit

from cfa.config.destinations import Destination, SmtpConfig
from collector.gateway.declared import read_declarations
from fivenines_core.io.certificates import load_ca_file, load_certificate
from fivenines_core.io.logo import read_logo
from fivenines_core.io.secret_file import read_secret, read_token
from fivenines_core.model.setting_rules import validate_pattern
from fivenines_core.model.settings import File, Form, Setting, fields_with


def check_form(setting: Setting, text: str) -> None:
    """Raise ValueError if a setting that must be a URL, a host name or a regular expression is malformed."""
    marks = setting.marks
    must_be_url = Form.URL in marks or (Form.URL_OR_PATH in marks and text.startswith(("http:", "https:")))
    if must_be_url and text and not _is_url(text):
        raise ValueError(f"write an address such as http://10.0.1.5:8081, not {text!r}")
    if Form.HOST in marks and re.search(r"[/@,\s]|^[^:]+:\d+$", text):  # a URL, a login, several hosts, or HOST:PORT
        raise ValueError(_host_remedy(setting, text))
    if Form.PATTERN in marks:
        validate_pattern(text)


def check_file(setting: Setting) -> None:
    """Load a file as its component will; raise OSError or ValueError if that fails.

    A private key is not checked alone, but when its certificate is.
    """
    if (file := setting.file) is None:
        return
    if re.match(r"\w\w+:/", str(file)):
        raise ValueError("this is an address; write it into a file, and name that file")
    model = setting.model
    match next(mark for mark in setting.marks if isinstance(mark, File)):
        case File.TOKEN:
            read_token(file)
        case File.URL if not isinstance(model, Destination) or model.traits.is_http:
            if not _is_url(read_token(file)):
                raise ValueError(
                    f"{file} holds no http:// or https:// address; write the address alone, without quotes"
                )
        case File.SECRET | File.URL:
            read_secret(file)
        case File.CA:
            load_ca_file(ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), file, setting.name)
        case File.CERTIFICATE:
            _load_with_key(setting, file)
        case File.LOGO:
            read_logo(file)
        case File.LOCATION_TOKENS:
            if problems := read_declarations(file, zones=()).problems:
                raise ValueError("; ".join(problems.values()))


def _host_remedy(setting: Setting, text: str) -> str:
    if not isinstance(setting.model, SmtpConfig):
        return f"write a host's name or IP address alone, without scheme and port, not {text!r}"
    if "@" in text:
        return "a mail server's address holds no login; write that as username and password_file"
    return (
        f"{text!r} is not a mail server; the key server takes HOST, HOST:PORT or, for TLS from the start, "
        "smtps://HOST:PORT, with a port from 1 to 65535, and the key host takes the name alone"
    )


def _load_with_key(setting: Setting, certificate: Path) -> None:
    """Load a certificate with the key that the setting beside it names, or else with the key in its own file."""
    (key_name,) = fields_with(type(setting.model), File.KEY)
    key = getattr(setting.model, key_name) or certificate
    setting_prefix = key_name.removesuffix("key_file")  # such as tls_, so that an error names the right setting
    load_certificate(ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), certificate, key, setting_prefix)


def _is_url(text: str) -> bool:
    try:
        parts = urlsplit(text)
        port = parts.port
    except ValueError:
        return False
    return parts.scheme in ("http", "https") and bool(re.fullmatch(r"[^\s,;]+", parts.hostname or "")) and port != 0
