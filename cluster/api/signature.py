"""AWS Signature Version 4: who signed a request, and whether this body and these headers are what was signed (pure).

Source: the AWS General Reference, "Signature Version 4". Any region is accepted in the scope, because clients have all sorts of
default regions; the service must be ``dynamodb``.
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
_REMEMBERED_KEYS = 256
_REMEMBERED_FORMS = 64
_NO_BODY = sha256(b"").hexdigest()
_SIGNATURE_MARK, _SIGNATURE_LENGTH = "Signature=", 64
_PART = re.compile(r"\s*([A-Za-z]+)=([^,\s]*)\s*(?:,|\Z)")
_TIMESTAMP = re.compile(r"[0-9]{8}T[0-9]{6}Z\Z")
MUST_BE_SIGNED = ("host", "x-amz-date", "x-amz-target")
_Form = tuple[float, Any, Any]
"""Of requests with equal headers: when they were signed, and the unfinished hashes of the canonical request and the string to sign."""


@dataclass(frozen=True, slots=True)
class Claim:
    """The contents of an Authorization header."""

    access_key_id: str
    date: str
    region: str
    signed_headers: tuple[str, ...]
    signature: str


def read_claim(headers: Mapping[str, str]) -> Claim:
    """The claim in lower-case ``headers``; raises MissingAuthenticationToken, IncompleteSignature or InvalidSignature."""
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
    return Claim(access_key_id, date, region, tuple(parts["SignedHeaders"].split(";")), parts["Signature"])


def check_time(claim: Claim, stamp: str, at: float) -> None:
    """Raise InvalidSignature unless the request was signed within 15 minutes of ``at`` (UTC epoch seconds)."""
    signed = epoch_of(stamp)
    if stamp[:8] != claim.date:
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
    """An X-Amz-Date in UTC epoch seconds; raises IncompleteSignature."""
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
    """The canonical form of a request to ``/``."""
    lines = "".join([f"{name}:{_trimmed(headers.get(name, ''))}\n" for name in signed_headers])
    return f"{method}\n/\n{query}\n{lines}\n{';'.join(signed_headers)}\n{sha256(body).hexdigest()}"


def _trimmed(value: str) -> str:
    return " ".join(value.split()) if "  " in value or "\t" in value else value.strip()


class _Known:
    """Checks one client's requests of one day, and hashes only once what they have in common."""

    def __init__(self, claim: Claim, key: bytes) -> None:
        self.claim = claim
        self._names = tuple(dict.fromkeys((*claim.signed_headers, *MUST_BE_SIGNED)))
        # HMAC's two key blocks (RFC 2104). A signing key is a digest, so never longer than a block.
        self._inner, self._outer = (sha256(bytes(byte ^ pad for byte in key.ljust(64, b"\0"))) for pad in (0x36, 0x5C))
        self._forms: dict[tuple[str | None, ...], _Form] = {}

    def check(self, headers: Mapping[str, str], body: bytes, at: float, signature: str) -> None:
        """Raise ApiError unless this is what was signed, and recently."""
        values = tuple(map(headers.get, self._names))
        form = self._forms.get(values)
        if form is None or abs(at - form[0]) > WINDOW_SECONDS:
            if len(self._forms) >= _REMEMBERED_FORMS:
                self._forms.clear()
            form = self._forms[values] = self._form(headers, at)
        canonical, inner, outer = form[1].copy(), form[2].copy(), self._outer.copy()
        canonical.update(sha256(body).hexdigest().encode())
        inner.update(canonical.hexdigest().encode())
        outer.update(inner.digest())
        if not signature.isascii() or not hmac.compare_digest(outer.hexdigest(), signature):
            raise ApiError("InvalidSignatureException")

    def _form(self, headers: Mapping[str, str], at: float) -> _Form:
        claim, stamp = self.claim, headers["x-amz-date"]
        check_time(claim, stamp, at)
        _refuse_unsigned(headers, claim)
        canonical = canonical_request(headers, claim.signed_headers, b"").removesuffix(_NO_BODY)
        inner = self._inner.copy()
        inner.update(f"{ALGORITHM}\n{stamp}\n{claim.date}/{claim.region}/{SERVICE}/aws4_request\n".encode())
        return epoch_of(stamp), sha256(canonical.encode()), inner


@dataclass(slots=True)
class Keyring:
    """Secrets by access key id, and what was derived from them (remembered: a key serves a whole day)."""

    secrets: Mapping[str, str]
    _derived: dict[tuple[str, str, str], bytes] = field(default_factory=dict)
    _known: dict[str, _Known] = field(default_factory=dict)

    def signing_key(self, claim: Claim) -> bytes:
        """The key of the claim's scope; raises UnrecognizedClient for an unknown access key."""
        scope = (claim.access_key_id, claim.date, claim.region)
        key = self._derived.get(scope)
        if key is None:
            secret = self.secrets.get(claim.access_key_id)
            if secret is None:
                raise ApiError("UnrecognizedClientException")
            key = f"AWS4{secret}".encode()
            for part in (claim.date, claim.region, SERVICE, "aws4_request"):
                key = hmac.digest(key, part.encode(), "sha256")
            if len(self._derived) >= _REMEMBERED_KEYS:
                self._derived.clear()
            self._derived[scope] = key
        return key

    def verify(self, headers: Mapping[str, str], body: bytes, at: float) -> Claim:
        """Return the signer if ``headers`` and ``body`` match the signature at ``at``; raise ApiError otherwise.

        The claim may be that of an earlier request of the same client, day and signed headers.
        """
        head, _, signature = headers.get("authorization", "").rpartition(_SIGNATURE_MARK)
        known = self._known.get(head) if len(signature) == _SIGNATURE_LENGTH and signature.encode().isalnum() else None
        if known is None or "x-amz-date" not in headers:
            return self._verify_new(headers, body, at, head, signature)
        known.check(headers, body, at, signature)
        return known.claim

    def _verify_new(self, headers: Mapping[str, str], body: bytes, at: float, head: str, signature: str) -> Claim:
        """The long way, for an Authorization whose first part has not been seen yet."""
        claim = read_claim(headers)
        check_time(claim, headers["x-amz-date"], at)
        _refuse_unsigned(headers, claim)
        known = _Known(claim, self.signing_key(claim))
        known.check(headers, body, at, claim.signature)
        if claim.signature == signature:
            # Only what is true is remembered, so that nobody without a secret can fill the memory.
            if len(self._known) >= _REMEMBERED_KEYS:
                self._known.clear()
            self._known[head] = known
        return claim


def _refuse_unsigned(headers: Mapping[str, str], claim: Claim) -> None:
    for name in MUST_BE_SIGNED:
        if name in headers and name not in claim.signed_headers:
            raise ApiError("InvalidSignatureException", f"'{name}' must be a signed header in the AWS request.")
