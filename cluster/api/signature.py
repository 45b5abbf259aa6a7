"""AWS Signature Version 4: who signed a request, and whether this body and these headers are what was signed (pure).

Source: the AWS General Reference, "Signature Version 4". Any region is accepted in the scope, because clients' default
regions vary; the service must be ``dynamodb``.
"""

import hmac
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from hashlib import sha256
from typing import Any

from cluster.model.errors import ApiError

SERVICE = "dynamodb"
ALGORITHM = "AWS4-HMAC-SHA256"
WINDOW_SECONDS = 15 * 60
_MAX_CACHED_KEYS = 256
_MAX_CACHED_HASHES = 64
_EMPTY_BODY_HASH = sha256(b"").hexdigest()
_SIGNATURE_MARK, _SIGNATURE_LENGTH = "Signature=", 64
_PART = re.compile(r"\s*([A-Za-z]+)=([^,\s]*)\s*(?:,|\Z)")
_TIMESTAMP = re.compile(r"[0-9]{8}T[0-9]{6}Z\Z")
MUST_BE_SIGNED = ("host", "x-amz-date", "x-amz-target")
type _PartialHashes = tuple[float, Any, Any]
"""What requests with equal signed headers share: the signing time, and two SHA-256 states.

The states are those of the canonical request and of HMAC's inner hash, up to where they depend on the body.
"""
_SIGNED_AT = 0  # the index of the signing time in _PartialHashes


@dataclass(frozen=True, slots=True)
class Authorization:
    """The contents of an Authorization header."""

    access_key_id: str
    date: str
    region: str
    signed_headers: tuple[str, ...]
    signature: str


def parse_authorization(headers: Mapping[str, str]) -> Authorization:
    """Parse the Authorization header; raise ApiError if it is missing or malformed. Header names are in lower case."""
    text = headers.get("authorization")
    if not text:
        raise ApiError("MissingAuthenticationTokenException")
    algorithm, _, rest = text.partition(" ")
    if algorithm != ALGORITHM:
        raise ApiError("IncompleteSignatureException", f"Unsupported AWS 'algorithm': '{algorithm[:64]}'.")
    parts = dict(_PART.findall(rest))
    missing = [
        f"Authorization header requires '{name}' parameter."
        for name in ("Credential", "Signature", "SignedHeaders")
        if not parts.get(name)
    ]
    if "x-amz-date" not in headers:
        missing.append("Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header.")
    if missing:
        raise ApiError("IncompleteSignatureException", " ".join(missing))
    scope = parts["Credential"].split("/")
    if len(scope) != 5:
        raise ApiError(
            "IncompleteSignatureException",
            "Credential must have exactly 5 slash-delimited elements, e.g. keyid/date/region/service/term.",
        )
    access_key_id, date, region, service, term = scope
    if service != SERVICE or term != "aws4_request":
        raise ApiError("InvalidSignatureException", f"Credential should be scoped to correct service: '{SERVICE}'.")
    return Authorization(access_key_id, date, region, tuple(parts["SignedHeaders"].split(";")), parts["Signature"])


def check_time(authorization: Authorization, stamp: str, at: float) -> None:
    """Raise InvalidSignature unless the request was signed within 15 minutes of ``at`` (UTC epoch seconds)."""
    signed = epoch_of(stamp)
    if stamp[:8] != authorization.date:
        raise ApiError(
            "InvalidSignatureException",
            "Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date.",
        )
    if signed < at - WINDOW_SECONDS:
        raise ApiError("InvalidSignatureException", f"Signature expired: {stamp} is now earlier than {_shown(at)}")
    if signed > at + WINDOW_SECONDS:
        raise ApiError(
            "InvalidSignatureException", f"Signature not yet current: {stamp} is still later than {_shown(at)}"
        )


def epoch_of(stamp: str) -> float:
    """Return an X-Amz-Date in UTC epoch seconds; raise ApiError if it is malformed."""
    if not _TIMESTAMP.match(stamp):
        raise _no_timestamp(stamp)
    try:
        return datetime.fromisoformat(stamp).timestamp()
    except ValueError as error:
        raise _no_timestamp(stamp) from error


def _no_timestamp(stamp: str) -> ApiError:
    return ApiError("IncompleteSignatureException", f"Date must be in ISO-8601 'basic format'. Got '{stamp[:64]}'.")


def _shown(at: float) -> str:
    return f"{datetime.fromtimestamp(at, UTC):%Y%m%dT%H%M%SZ} (± 15 min.)"


def canonical_request(
    headers: Mapping[str, str], signed_headers: tuple[str, ...], body: bytes, *, method: str = "POST", query: str = ""
) -> str:
    """Return the canonical form of a request to ``/``."""
    lines = "".join([f"{name}:{_trimmed(headers.get(name, ''))}\n" for name in signed_headers])
    return f"{method}\n/\n{query}\n{lines}\n{';'.join(signed_headers)}\n{sha256(body).hexdigest()}"


def _trimmed(value: str) -> str:
    return " ".join(value.split()) if "  " in value or "\t" in value else value.strip()


class _Verifier:
    """Checks one client's requests of one day, and hashes only once what they have in common."""

    def __init__(self, authorization: Authorization, key: bytes) -> None:
        self.authorization = authorization
        # These headers' values are the cache's key. MUST_BE_SIGNED is included so that a request which adds one of them
        # unsigned misses the cache, and is refused.
        self._names = tuple(dict.fromkeys((*authorization.signed_headers, *MUST_BE_SIGNED)))
        # HMAC's two key blocks (RFC 2104). A signing key is a digest, so never longer than a block.
        block = key.ljust(64, b"\0")
        self._inner = sha256(bytes(byte ^ 0x36 for byte in block))
        self._outer = sha256(bytes(byte ^ 0x5C for byte in block))
        self._partial_hashes: dict[tuple[str | None, ...], _PartialHashes] = {}

    def check(self, headers: Mapping[str, str], body: bytes, at: float, signature: str) -> None:
        """Raise ApiError unless the signature matches the request and is recent."""
        values = tuple(map(headers.get, self._names))
        partial = self._partial_hashes.get(values)
        # A cached signing time that is out of range also goes to ``_hash_headers``, which raises the error for it.
        if partial is None or abs(at - partial[_SIGNED_AT]) > WINDOW_SECONDS:
            if len(self._partial_hashes) >= _MAX_CACHED_HASHES:
                self._partial_hashes.clear()
            partial = self._partial_hashes[values] = self._hash_headers(headers, at)
        # Finish copies of the cached hashes with this body. The result is HMAC(signing key, string to sign).
        _, canonical_start, inner_start = partial
        canonical = canonical_start.copy()
        inner = inner_start.copy()
        outer = self._outer.copy()
        canonical.update(sha256(body).hexdigest().encode())
        inner.update(canonical.hexdigest().encode())
        outer.update(inner.digest())
        if not signature.isascii() or not hmac.compare_digest(outer.hexdigest(), signature):
            raise ApiError("InvalidSignatureException")

    def _hash_headers(self, headers: Mapping[str, str], at: float) -> _PartialHashes:
        """Validate the headers, and hash everything that does not depend on the body."""
        authorization, stamp = self.authorization, headers["x-amz-date"]
        check_time(authorization, stamp, at)
        _refuse_unsigned(headers, authorization)
        # A canonical request ends with the body's hash. Build one for an empty body, and cut that hash off.
        canonical = canonical_request(headers, authorization.signed_headers, b"").removesuffix(_EMPTY_BODY_HASH)
        inner = self._inner.copy()
        inner.update(
            f"{ALGORITHM}\n{stamp}\n{authorization.date}/{authorization.region}/{SERVICE}/aws4_request\n".encode()
        )
        return epoch_of(stamp), sha256(canonical.encode()), inner


@dataclass(slots=True)
class Keyring:
    """The secret keys by access key id, with a cache of the signing keys derived from them, each valid for a day."""

    secrets: Mapping[str, str]
    _derived: dict[tuple[str, str, str], bytes] = field(default_factory=dict)
    _verifiers: dict[str, _Verifier] = field(default_factory=dict)
    """Keyed by the Authorization header up to its signature."""

    def signing_key(self, authorization: Authorization) -> bytes:
        """Return the signing key for the credential's scope; raise UnrecognizedClient for an unknown access key."""
        scope = (authorization.access_key_id, authorization.date, authorization.region)
        key = self._derived.get(scope)
        if key is None:
            secret = self.secrets.get(authorization.access_key_id)
            if secret is None:
                raise ApiError("UnrecognizedClientException")
            key = f"AWS4{secret}".encode()
            for part in (authorization.date, authorization.region, SERVICE, "aws4_request"):
                key = hmac.digest(key, part.encode(), "sha256")
            if len(self._derived) >= _MAX_CACHED_KEYS:
                self._derived.clear()
            self._derived[scope] = key
        return key

    def verify(self, headers: Mapping[str, str], body: bytes, at: float) -> Authorization:
        """Return the signer if ``headers`` and ``body`` match the signature at ``at``; raise ApiError otherwise.

        Every request is verified, but the returned object is cached: its ``signature`` may be an earlier request's.
        """
        prefix, _, signature = headers.get("authorization", "").rpartition(_SIGNATURE_MARK)
        is_well_formed = len(signature) == _SIGNATURE_LENGTH and signature.encode().isalnum()
        verifier = self._verifiers.get(prefix) if is_well_formed else None
        if verifier is None or "x-amz-date" not in headers:
            return self._verify_new(headers, body, at, prefix, signature)
        verifier.check(headers, body, at, signature)
        return verifier.authorization

    def _verify_new(
        self, headers: Mapping[str, str], body: bytes, at: float, prefix: str, signature: str
    ) -> Authorization:
        """Parse and verify an Authorization header that has no cached verifier."""
        authorization = parse_authorization(headers)
        check_time(authorization, headers["x-amz-date"], at)
        _refuse_unsigned(headers, authorization)
        verifier = _Verifier(authorization, self.signing_key(authorization))
        verifier.check(headers, body, at, authorization.signature)
        # Cache only if the signature is the header's last part, so that ``prefix`` holds all the other parts.
        if authorization.signature == signature:
            # Only a valid signature gets here, so that nobody without a secret can fill this cache.
            if len(self._verifiers) >= _MAX_CACHED_KEYS:
                self._verifiers.clear()
            self._verifiers[prefix] = verifier
        return authorization


def _refuse_unsigned(headers: Mapping[str, str], authorization: Authorization) -> None:
    for name in MUST_BE_SIGNED:
        if name in headers and name not in authorization.signed_headers:
            raise ApiError("InvalidSignatureException", f"'{name}' must be a signed header in the AWS request.")
