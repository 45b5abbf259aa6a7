"""Sign the requests that the sample traffic, the drills and a restore send to the bundled store (pure)."""

import hashlib

from canary.dynamodb.signature import CONTENT_TYPE, Signer


def signed_headers(signer: Signer, operation: str, body: bytes, *, host: str, at: float) -> dict[str, str]:
    """Return the headers of a DynamoDB request such as ``PutItem``, signed at the time ``at``."""
    target = f"DynamoDB_20120810.{operation}"
    date, authorization = signer.sign(host=host, target=target, body_sha256=hashlib.sha256(body).hexdigest(), at=at)
    return {"Content-Type": CONTENT_TYPE, "X-Amz-Target": target, "X-Amz-Date": date, "Authorization": authorization}
