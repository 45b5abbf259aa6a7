"""Create and load the store's TLS certificates (shell).

A local certificate authority signs one certificate for each endpoint. For fault injection, each endpoint also gets an
expired certificate and one from an untrusted authority.

:func:`ensure` is called once before the zones start, and each zone then loads the files with :func:`server_context`.
Certificates that are still good are kept, so that clients' trust in the authority survives a restart.
"""

import fcntl
import ipaddress
import logging
import os
import ssl
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Literal

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from cluster.api.injection import FrontFaults
from cluster.config import ClusterConfig
from cluster.config.topology import Topology

logger = logging.getLogger("cluster")

type Problem = Literal["expired", "unknown_ca"]
PROBLEMS: tuple[Problem, ...] = ("expired", "unknown_ca")
_AUTHORITY_DAYS = 3650
_LEAF_DAYS = 397
_RENEW_BEFORE = timedelta(days=30)
_BACKDATE_BY = timedelta(minutes=5)


@dataclass(frozen=True, slots=True)
class Paths:
    """The paths of the certificate files. ``authority`` is the PEM file that clients must trust."""

    directory: Path

    @property
    def authority(self) -> Path:
        """The authority's certificate."""
        return self.directory / "ca.pem"

    def chain(self, endpoint: str, problem: str | None = None) -> Path:
        """Return the path of the endpoint's valid certificate, or of the one with ``problem``."""
        return self.directory / f"{endpoint}{f'-{problem}' if problem else ''}.pem"

    def key(self, endpoint: str, problem: str | None = None) -> Path:
        """Return the path of the private key for the certificate at :meth:`chain`."""
        return self.chain(endpoint, problem).with_suffix(".key")


@dataclass(frozen=True, slots=True)
class Authority:
    """A certificate that signs others, with its key."""

    certificate: x509.Certificate
    key: ec.EllipticCurvePrivateKey


def ensure(config: ClusterConfig, topology: Topology, *, at: datetime | None = None) -> Paths:
    """Create the certificates that are missing, damaged or about to expire, and return the paths. May raise OSError."""
    now = at or datetime.now(UTC)
    paths = Paths(config.certificates_dir)
    paths.directory.mkdir(parents=True, exist_ok=True, mode=0o700)
    with (paths.directory / ".lock").open("w") as lock:
        # Zones that are started separately may get here together. Without the lock, one zone's key could end up beside
        # another's certificate.
        fcntl.flock(lock, fcntl.LOCK_EX)
        _ensure_all(paths, topology, now)
    return paths


def _ensure_all(paths: Paths, topology: Topology, now: datetime) -> None:
    authority = _ensure_authority(paths.authority, "fivenines local authority", now)
    untrusted = _ensure_authority(paths.directory / "stranger.pem", "an authority that nobody trusts", now)
    for endpoint, host in topology.endpoint_hosts.items():
        names = _names(endpoint, host, topology)
        for problem in (None, *PROBLEMS):
            signer = untrusted if problem == "unknown_ca" else authority
            chain, key = paths.chain(endpoint, problem), paths.key(endpoint, problem)
            if not _is_good(chain, key, signer, names, now, expired=problem == "expired"):
                begins = now - timedelta(days=_LEAF_DAYS) if problem == "expired" else now - _BACKDATE_BY
                ends = now - timedelta(days=1) if problem == "expired" else now + timedelta(days=_LEAF_DAYS)
                _make_leaf(chain, key, signer, names, (begins, ends))
                logger.info("certificate=%s made until=%s", chain.name, ends.date())


def _names(endpoint: str, host: str, topology: Topology) -> list[x509.GeneralName]:
    names: list[x509.GeneralName] = [x509.DNSName(host)]
    # A client that connects by IP address or to localhost gets the first endpoint's certificate.
    if endpoint == next(iter(topology.endpoint_hosts)):
        addresses = sorted({router.https.host for router in topology.routers} | {"127.0.0.1"})
        names += [x509.IPAddress(ipaddress.ip_address(address)) for address in addresses]
        names.append(x509.DNSName("localhost"))
    return names


def _ensure_authority(path: Path, common_name: str, now: datetime) -> Authority:
    try:
        certificate, key = _load(path, path.with_suffix(".key"))
        # Keep the authority only if it will outlast a certificate that it signs today.
        if _same_key(certificate, key) and certificate.not_valid_after_utc > now + timedelta(days=_LEAF_DAYS):
            return Authority(certificate, key)
    except OSError, ValueError, TypeError:
        logger.info("certificate=%s is missing or damaged; making another", path.name)
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common_name)])
    certificate = (
        _builder(name, name, key.public_key(), (now - _BACKDATE_BY, now + timedelta(days=_AUTHORITY_DAYS)))
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(_usage(signs_certificates=True), critical=True)
        .sign(key, hashes.SHA256())
    )
    _write_pair(path, path.with_suffix(".key"), certificate, key)
    return Authority(certificate, key)


def _make_leaf(
    chain: Path, key_path: Path, signer: Authority, names: list[x509.GeneralName], validity: tuple[datetime, datetime]
) -> None:
    key = ec.generate_private_key(ec.SECP256R1())
    # X.509 limits a common name to 64 characters. Clients check the alternative names, which are complete.
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, str(names[0].value)[:64])])
    issuer_id = x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.key.public_key())
    certificate = (
        _builder(subject, signer.certificate.subject, key.public_key(), validity)
        .add_extension(x509.SubjectAlternativeName(names), critical=False)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(_usage(signs_certificates=False), critical=True)
        .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), critical=False)
        .add_extension(issuer_id, critical=False)
        .sign(signer.key, hashes.SHA256())
    )
    _write_pair(chain, key_path, certificate, key)


def _builder(
    subject: x509.Name, issuer: x509.Name, key: ec.EllipticCurvePublicKey, validity: tuple[datetime, datetime]
) -> x509.CertificateBuilder:
    not_before, not_after = validity
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(not_before)
        .not_valid_after(not_after)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
    )


def _usage(*, signs_certificates: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=True,
        key_cert_sign=signs_certificates,
        crl_sign=signs_certificates,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        encipher_only=False,
        decipher_only=False,
    )


def _load(chain: Path, key_path: Path) -> tuple[x509.Certificate, ec.EllipticCurvePrivateKey]:
    key = serialization.load_pem_private_key(key_path.read_bytes(), password=None)
    if not isinstance(key, ec.EllipticCurvePrivateKey):
        raise TypeError(f"{key_path} is not an elliptic curve key")
    return x509.load_pem_x509_certificate(chain.read_bytes()), key


def _same_key(certificate: x509.Certificate, key: ec.EllipticCurvePrivateKey) -> bool:
    return certificate.public_key() == key.public_key()


def _is_good(
    chain: Path, key_path: Path, signer: Authority, names: Iterable[x509.GeneralName], now: datetime, *, expired: bool
) -> bool:
    """Return True if the pair can be kept: it matches, is signed by ``signer`` for ``names``, and has the intended expiry."""
    try:
        certificate, key = _load(chain, key_path)
        certificate.verify_directly_issued_by(signer.certificate)
        actual_names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except Exception:  # noqa: BLE001  # whatever is wrong with it, it is made anew
        return False
    is_fresh = certificate.not_valid_after_utc > now + _RENEW_BEFORE
    has_expired = certificate.not_valid_after_utc < now
    return _same_key(certificate, key) and list(actual_names) == list(names) and (has_expired if expired else is_fresh)


def _write_pair(chain: Path, key_path: Path, certificate: x509.Certificate, key: ec.EllipticCurvePrivateKey) -> None:
    pem = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    _write(key_path, pem, 0o600)
    _write(chain, certificate.public_bytes(serialization.Encoding.PEM), 0o644)


def _write(path: Path, content: bytes, mode: int) -> None:
    """Replace a file atomically, so that nobody reads half of it."""
    draft = path.with_name(f".{path.name}.{os.getpid()}")
    draft.unlink(missing_ok=True)
    descriptor = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
    with os.fdopen(descriptor, "wb") as file:
        file.write(content)
    draft.replace(path)


def server_context(paths: Paths, topology: Topology, faults: FrontFaults) -> ssl.SSLContext:
    """Return a router's TLS context, which picks a certificate at each handshake by SNI and the injected faults.

    Session tickets are off, so that every new connection checks the current certificate. An unknown or missing name
    gets the first endpoint's certificate. The chosen endpoint is stored on the TLS object as ``endpoint``.
    """
    contexts: dict[tuple[str, str | None], ssl.SSLContext] = {
        (endpoint, problem): _context(paths.chain(endpoint, problem), paths.key(endpoint, problem))
        for endpoint in topology.endpoint_hosts
        for problem in (None, *PROBLEMS)
    }
    by_host = {host: endpoint for endpoint, host in topology.endpoint_hosts.items()}
    first = next(iter(topology.endpoint_hosts))

    def choose(tls: ssl.SSLObject, name: str | None, _context: ssl.SSLContext) -> None:
        endpoint = by_host.get((name or "").lower(), first)
        tls.endpoint = endpoint  # type: ignore[attr-defined]  # read by the connection
        problem = faults.tls_problem(endpoint)
        tls.context = contexts[endpoint, problem if problem in PROBLEMS else None]

    entry = _context(paths.chain(first), paths.key(first))
    entry.sni_callback = choose
    return entry


def _context(chain: Path, key: Path) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.load_cert_chain(chain, key)
    context.set_ecdh_curve("prime256v1")  # every client has it; some systems prefer P-384, at three times the CPU
    context.num_tickets = 0
    context.options |= ssl.OP_NO_TICKET
    return context
