"""Name the setting that helps when a receiver's certificate comes from an unknown CA (pure)."""

import re

_UNKNOWN_CA = re.compile(r"certificate verify failed: (self.signed|unable to get (local )?issuer|unable to verify)")
"""OpenSSL's words, which are all that Apprise passes on. An expired certificate or a wrong name has others."""


def private_ca_advice(error_text: str, setting: str = "ca_file") -> str:
    """Return the advice to append to an error, or "" if trusting another CA would not help."""
    return f"; for a private CA, set {setting}" if _UNKNOWN_CA.search(error_text) else ""
