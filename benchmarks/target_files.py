"""What a server to be probed needs: a free port, a certificate."""

import datetime as dt
import ipaddress
import socket
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec


def free_port() -> int:
    """A port of 127.0.0.1 that nobody listens on now."""
    with socket.socket() as sock:
        sock.bind(("127.0.0.1", 0))
        return int(sock.getsockname()[1])


def certificate(folder: Path) -> tuple[Path, Path]:
    """A self-signed certificate (P-256) for 127.0.0.1 that is its own authority, and its key."""
    key = ec.generate_private_key(ec.SECP256R1())
    address = x509.IPAddress(ipaddress.ip_address("127.0.0.1"))
    return _sign(folder / "certificate.pem", address, key, key), _write_key(folder, key)


def issued_certificate(folder: Path, host: str) -> tuple[Path, Path, Path]:
    """An authority, the certificate (P-256) that it issued for ``host``, and that certificate's key."""
    issuer, key = (ec.generate_private_key(ec.SECP256R1()) for _ in range(2))
    authority = _sign(folder / "authority.pem", x509.DNSName("authority.test"), issuer, issuer)
    return authority, _sign(folder / "certificate.pem", x509.DNSName(host), key, issuer), _write_key(folder, key)


def _sign(
    path: Path, name: x509.GeneralName, key: ec.EllipticCurvePrivateKey, issuer: ec.EllipticCurvePrivateKey
) -> Path:
    now, is_authority = dt.datetime.now(dt.UTC), key is issuer
    made = (
        x509.CertificateBuilder()
        .subject_name(x509.Name.from_rfc4514_string("CN=benchmark" if is_authority else "CN=site"))
        .issuer_name(x509.Name.from_rfc4514_string("CN=benchmark"))
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - dt.timedelta(days=1))
        .not_valid_after(now + dt.timedelta(days=1))
        .add_extension(x509.SubjectAlternativeName([name]), critical=False)
        .add_extension(x509.BasicConstraints(ca=is_authority, path_length=None), critical=True)
        .sign(issuer, hashes.SHA256())
    )
    path.write_bytes(made.public_bytes(serialization.Encoding.PEM))
    return path


def _write_key(folder: Path, key: ec.EllipticCurvePrivateKey) -> Path:
    path = folder / "key.pem"
    path.write_bytes(
        key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )
    return path
