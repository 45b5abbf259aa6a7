"""Load TLS certificates, keys and CA files, with errors that name the setting, the file and the fix (shell)."""

import ssl
from pathlib import Path


class UnusableFile(OSError):
    """A file that TLS cannot use."""

    def __init__(self, setting: str, file: Path, problem: str) -> None:
        super().__init__(f"{setting}: {file} {problem}")
        self.setting, self.file, self.problem = setting, file, problem


def verifying_context(ca_file: Path | None, setting: str = "ca_file") -> ssl.SSLContext:
    """Return a client context that trusts ``ca_file``, or the system's CAs if None. Raises :class:`UnusableFile`."""
    context = ssl.create_default_context() if ca_file is None else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if ca_file is not None:
        load_ca_file(context, ca_file, setting)
    verify_like_curl(context)
    return context


def verify_like_curl(context: ssl.SSLContext) -> None:
    """Let a trusted intermediate CA end a chain, and accept the certificates that only Python's strict mode rejects."""
    context.verify_flags = (context.verify_flags | ssl.VERIFY_X509_PARTIAL_CHAIN) & ~ssl.VERIFY_X509_STRICT


def unverified_context() -> ssl.SSLContext:
    """Return a client context that accepts any certificate, for a caller that compares a pin or sends nothing."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def load_ca_file(context: ssl.SSLContext, ca_file: Path, setting: str) -> None:
    """Add the CA certificates in ``ca_file`` to ``context``. Raises :class:`UnusableFile`."""
    try:
        context.load_verify_locations(ca_file)
    except OSError as error:
        raise UnusableFile(setting, ca_file, _diagnose_pem(ca_file, "CERTIFICATE", "x509")) from error


def load_certificate(context: ssl.SSLContext, certificate: Path, key: Path, prefix: str = "") -> None:
    """Load our own certificate and key into ``context``.

    Raises :class:`UnusableFile`, naming the setting ``PREFIXcertificate_file`` or ``PREFIXkey_file``.
    """
    try:
        context.load_cert_chain(certificate, key, password="")  # without one, OpenSSL prompts at the terminal
    except OSError as error:
        setting, reason = f"{prefix}certificate_file", getattr(error, "reason", None) or ""
        # This is called only for its error, which it raises if the certificate's own file is unusable.
        verifying_context(certificate, setting)
        if reason.endswith(("MISMATCH", "NO_CERTIFICATE_ASSIGNED")):
            problem = f"does not begin with the certificate of the key {key}; put that first, its authorities after it"
            raise UnusableFile(setting, certificate, problem) from error
        if reason.endswith(("TOO_SMALL", "TOO_WEAK")):
            raise UnusableFile(setting, certificate, "is too weak; use SHA-256, and 2048 bits for RSA") from error
        raise UnusableFile(f"{prefix}key_file", key, _diagnose_pem(key, "PRIVATE KEY", "pkey")) from error


def _diagnose_pem(file: Path, label: str, tool: str) -> str:
    """Explain why OpenSSL found no PEM block with this label (RFC 7468).

    ``tool`` is the ``openssl`` subcommand that handles such a block.
    """
    try:
        with file.open("rb") as opened:
            data = opened.read(1 << 20)
    except OSError as error:
        return f"cannot be read: {error.strerror}; check the path and its permissions"
    if data.startswith((b"\xff\xfe", b"\xfe\xff")):
        return "is UTF-16 text; save it as UTF-8"
    # DER begins with the tag of an ASN.1 sequence, 0x30, which is "0" in ASCII.
    if data.startswith(b"0") and not data.isascii():
        return f"is binary; convert it to PEM: openssl {tool} -inform der -in {file} (a .p12 or .pfx: openssl pkcs12)"
    if f"{label}-----".encode() not in data:
        remedy = "are certificate and key swapped?" if b"-----BEGIN" in data else f"it needs -----BEGIN {label}-----"
        return f"holds no {label.lower()}; {remedy}"
    if b"ENCRYPTED" in data:
        return f"has a passphrase; write a copy without one: openssl pkey -in {file}"
    return "is damaged; copy it again, whole, with its line breaks and without indentation"
