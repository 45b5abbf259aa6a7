"""The gateway's certificate, generated or the user's own, with its pin and its TLS context (shell)."""

import ssl
from datetime import UTC, datetime
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from collector.config.gateway import GatewayConfig
from collector.gateway.folder import GatewayFolder, write_private
from fivenines_core.io.certificates import load_certificate
from fivenines_core.io.reloading_tls import ReloadingTlsContext
from fivenines_core.model.join_token import pin_of

NO_EXPIRY = datetime(9999, 12, 31, 23, 59, 59, tzinfo=UTC)
"""RFC 5280 §4.1.2.5. A renewal would change the pin in every token."""


class Certificate:
    """The certificate in use. It is generated if there is none. Raises ``OSError`` if the files are unusable."""

    def __init__(self, config: GatewayConfig, folder: GatewayFolder) -> None:
        if config.certificate_file is None:
            with folder.locked():
                if not folder.certificate_file.exists():
                    write_private(folder.certificate_file, _generate())
        self._file: Path = config.certificate_file or folder.certificate_file
        self._key_file: Path = config.key_file or folder.certificate_file
        self.pin = ""
        """The pin of the certificate that was loaded last."""
        self.context = ReloadingTlsContext(self._load, self._file, self._key_file)

    def _load(self) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        context.set_alpn_protocols(["http/1.1"])
        load_certificate(context, self._file, self._key_file, "gateway.")
        self.pin = pin_of(x509.load_pem_x509_certificate(self._file.read_bytes()).public_bytes(Encoding.DER))
        return context


def _generate() -> bytes:
    """Return a self-signed certificate and its key as PEM. It names no host, since canaries check only its pin."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "fivenines centre")])
    certificate = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(datetime(2000, 1, 1, tzinfo=UTC))
        .not_valid_after(NO_EXPIRY)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), critical=False)
        .sign(key, hashes.SHA256())
    )
    return certificate.public_bytes(Encoding.PEM) + key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
