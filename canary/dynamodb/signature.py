"""Sign DynamoDB requests (``POST /`` with a JSON body) with AWS Signature Version 4 (pure).

Follows the AWS General Reference, "Create a signed AWS API request". It signs the same headers in the same order as
botocore does for DynamoDB, so that a canary's signature is indistinguishable from an SDK's.
"""

import hashlib
import hmac
from datetime import UTC, datetime

CONTENT_TYPE = "application/x-amz-json-1.0"


def amz_date(at: float) -> str:
    """Format UTC epoch seconds as ``20261123T090000Z``."""
    return datetime.fromtimestamp(int(at), UTC).strftime("%Y%m%dT%H%M%SZ")


def _hmac(key: bytes, text: str) -> bytes:
    return hmac.digest(key, text.encode(), "sha256")


def signing_key(secret: str, day: str, region: str, service: str) -> bytes:
    """Derive the key that signs all requests of one day (``20261123``)."""
    key = _hmac(f"AWS4{secret}".encode(), day)
    return _hmac(_hmac(_hmac(key, region), service), "aws4_request")


def _keyed_hash(key: bytes, pad: int) -> hashlib._Hash:
    """Return a SHA-256 that has consumed the key, with each byte XORed with ``pad``.

    HMAC is ``sha256((key ^ 0x5C) + sha256((key ^ 0x36) + message))`` (RFC 2104). The signer keeps the outer and the
    inner hash in this state and copies them for each message, so the key is hashed only once a day.
    """
    return hashlib.sha256(bytes(byte ^ pad for byte in key.ljust(64, b"\0")))


class Signer:
    """Signs requests with one access key at a time, caching the day's derived key and the second's date string."""

    def __init__(self, access_key_id: str, secret: str, region: str, service: str = "dynamodb") -> None:
        self._access_key_id = self._secret = ""
        self.token: str | None = None
        """The ``X-Amz-Security-Token`` of a temporary key."""
        self._region = region
        self._service = service
        self._day = ""
        self._inner = self._outer = hashlib.sha256()
        self._second = -1
        self._date = self._scope = self._signed_headers = self._authorization_prefix = ""
        self.use(access_key_id, secret)

    @property
    def has_key(self) -> bool:
        """True if an access key is set."""
        return bool(self._access_key_id)

    def use(self, access_key_id: str, secret: str, token: str | None = None) -> None:
        """Sign with this key from now on."""
        self._access_key_id, self._secret, self.token = access_key_id, secret, token
        self._day, self._second = "", -1

    def sign(self, *, host: str, target: str, body_sha256: str, at: float) -> tuple[str, str]:
        """Return the values of ``X-Amz-Date`` and ``Authorization`` at UTC time ``at``."""
        date = self._advance_to(int(at))
        scope, token = self._scope, f"x-amz-security-token:{self.token}\n" if self.token else ""
        canonical = (
            f"POST\n/\n\ncontent-type:{CONTENT_TYPE}\nhost:{host}\nx-amz-date:{date}\n{token}x-amz-target:{target}\n\n"
            f"{self._signed_headers}\n{body_sha256}"
        )
        digest = hashlib.sha256(canonical.encode()).hexdigest()
        # The signature is the HMAC of the "string to sign" under the day's key.
        inner, outer = self._inner.copy(), self._outer.copy()
        inner.update(f"AWS4-HMAC-SHA256\n{date}\n{scope}\n{digest}".encode())
        outer.update(inner.digest())
        return date, f"{self._authorization_prefix}{outer.hexdigest()}"

    def _advance_to(self, second: int) -> str:
        """Return the ``X-Amz-Date`` of this second. On a new day or after ``use``, also derive the day's key."""
        if second != self._second:
            self._second, self._date = second, amz_date(second)
            if not self._date.startswith(self._day) or not self._day:
                self._begin_day(self._date[:8])
        return self._date

    def _begin_day(self, day: str) -> None:
        self._day = day
        key = signing_key(self._secret, day, self._region, self._service)
        self._inner, self._outer = _keyed_hash(key, 0x36), _keyed_hash(key, 0x5C)
        self._scope = f"{day}/{self._region}/{self._service}/aws4_request"
        credential = f"{self._access_key_id}/{self._scope}"
        self._signed_headers = (
            f"content-type;host;x-amz-date;{'x-amz-security-token;' if self.token else ''}x-amz-target"
        )
        self._authorization_prefix = (
            f"AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders={self._signed_headers}, Signature="
        )
