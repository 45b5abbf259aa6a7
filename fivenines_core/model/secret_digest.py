"""The digest by which tokens and other generated secrets are stored and compared (pure)."""

import hashlib


def secret_digest(secret: str) -> str:
    """Return the SHA-256 of a secret. It needs no salt, because these secrets are long and random."""
    return hashlib.sha256(secret.encode(errors="replace")).hexdigest()
