"""Verify AWS Signature Version 4 for a request that has a query string (pure).

The signature may be in the query string, as in a presigned URL, or in the Authorization header. Source: AWS's IAM user
guide, "Authentication methods" and "Create a signed AWS API request".
"""

import hmac
import re
from collections.abc import Mapping
from hashlib import sha256
from urllib.parse import parse_qsl, quote

from cluster.api.signature import (
    ALGORITHM,
    MUST_BE_SIGNED,
    SERVICE,
    Authorization,
    Keyring,
    canonical_request,
    check_time,
    epoch_of,
    parse_authorization,
)
from cluster.model.errors import ApiError

_PARTS = ("Credential", "Signature", "SignedHeaders")
_MAX_EXPIRES_SECONDS = 7 * 86_400


def read(headers: Mapping[str, str], query: str) -> tuple[Authorization, str]:
    """Return the signature's fields and its X-Amz-Date, unverified; raise ApiError if they are malformed."""
    given = dict(parse_qsl(query, keep_blank_values=True))
    if "X-Amz-Algorithm" not in given:
        return parse_authorization(headers), headers["x-amz-date"]
    if "authorization" in headers:
        problem = "Found both 'X-Amz-Algorithm' as a query-string param and 'Authorization' as HTTP header."
        raise ApiError("InvalidSignatureException", problem)
    if missing := [part for part in ("Algorithm", *_PARTS, "Date") if not given.get(f"X-Amz-{part}")]:
        problems = "".join(f"AWS query-string parameters must include 'X-Amz-{part}'. " for part in missing)
        raise ApiError("IncompleteSignatureException", f"{problems}Re-examine the query-string parameters.")
    # Build the equivalent Authorization header, so that one parser serves both forms.
    parts = ", ".join(f"{part}={given[f'X-Amz-{part}']}" for part in _PARTS)
    stamp = given["X-Amz-Date"]
    return parse_authorization({"authorization": f"{given['X-Amz-Algorithm']} {parts}", "x-amz-date": stamp}), stamp


def verify(keyring: Keyring, headers: Mapping[str, str], query: str, body: bytes, at: float) -> None:
    """Raise ApiError unless this request is what was signed, and the signature is valid at ``at`` (UTC seconds)."""
    authorization, stamp = read(headers, query)
    pairs = parse_qsl(query, keep_blank_values=True)
    if (expires := dict(pairs).get("X-Amz-Expires")) is not None:
        if not re.fullmatch("[0-9]{1,6}", expires) or not 1 <= int(expires) <= _MAX_EXPIRES_SECONDS:
            raise ApiError("IncompleteSignatureException", f"X-Amz-Expires must be 1 to {_MAX_EXPIRES_SECONDS} seconds")
        if at > epoch_of(stamp) + int(expires):
            raise ApiError("InvalidSignatureException", f"Signature expired: it was valid for {expires} s from {stamp}")
        # X-Amz-Expires replaces the usual 15 minutes, so check_time must not refuse the signature as too old.
        at = min(at, epoch_of(stamp))
    check_time(authorization, stamp, at)
    for name in MUST_BE_SIGNED:
        if name in headers and name not in authorization.signed_headers:
            raise ApiError("InvalidSignatureException", f"'{name}' must be a signed header in the AWS request.")
    signed = sorted((quote(name, safe=""), quote(value, safe="")) for name, value in pairs if name != "X-Amz-Signature")
    canonical = canonical_request(headers, authorization.signed_headers, body, query="&".join(map("=".join, signed)))
    scope = f"{authorization.date}/{authorization.region}/{SERVICE}/aws4_request"
    string_to_sign = f"{ALGORITHM}\n{stamp}\n{scope}\n{sha256(canonical.encode()).hexdigest()}"
    expected = hmac.digest(keyring.signing_key(authorization), string_to_sign.encode(), "sha256").hex()
    if not hmac.compare_digest(expected.encode(), authorization.signature.encode()):
        raise ApiError("InvalidSignatureException")
