"""Find the AWS access key that signs a canary's requests, and follow it when it changes (shell).

The key comes from a configured file, or from botocore's lookup: environment, web identity, shared credentials and
config files, container role and instance role (IMDSv2). Each uses the variables named in "AWS SDKs and Tools
standardized credential providers" (https://docs.aws.amazon.com/sdkref/latest/guide/standardized-credentials.html).
botocore renews temporary keys at least five minutes before they expire.
"""

import asyncio
import logging
import os
from collections.abc import Callable
from typing import Any, NamedTuple

lazy from botocore.credentials import RefreshableCredentials
lazy from botocore.session import Session

from canary.dynamodb.signature import Signer

logger = logging.getLogger("canary")

POLL_SECONDS = 60.0
"""The polling interval, within which changes to the shared AWS files are noticed."""
AGAIN_SECONDS = 5.0


class MissingBotocore(ValueError):
    """botocore is not installed. It is optional because it takes 20 MB and most canaries have their own key."""

    def __init__(self) -> None:
        super().__init__(
            "canary.endpoints: to find the key as AWS SDKs do, install botocore; or set access_key_id and secret_access_key_file"
        )


class NoCredentials(Exception):
    """No credentials were found, or they cannot be renewed. The message gives the cause."""


class AccessKey(NamedTuple):
    """An AWS access key. ``token`` is the session token of a temporary key."""

    access_key_id: str
    secret: str
    token: str | None


def key_from_environment() -> AccessKey | None:
    """Return the key in the standard AWS variables, if set ("AWS access keys", AWS SDKs and Tools Reference Guide)."""
    key_id, secret = os.environ.get("AWS_ACCESS_KEY_ID"), os.environ.get("AWS_SECRET_ACCESS_KEY")
    return AccessKey(key_id, secret, os.environ.get("AWS_SESSION_TOKEN")) if key_id and secret else None


class FileCredentials:
    """A configured access key whose secret is read from a file."""

    def __init__(self, access_key_id: str, secret: Callable[[], str | None]) -> None:
        self._access_key_id = access_key_id
        self._secret = secret

    async def keep_updated(self, signer: Signer) -> None:
        """Keep ``signer`` up to date with the file's contents, until cancelled."""
        used = self.find()
        while True:
            await asyncio.sleep(AGAIN_SECONDS)
            if (key := self.find()) != used:
                signer.use(*key)
                used = key

    def find(self) -> AccessKey:
        """Return the current key."""
        return AccessKey(self._access_key_id, self._secret() or "", None)


class SdkCredentials:
    """Credentials found as AWS SDKs find them. Raises :class:`MissingBotocore`.

    ``profile`` names a profile in the shared AWS files; with None the environment decides.
    """

    def __init__(self, profile: str | None) -> None:
        try:
            import botocore.session  # noqa: F401, PLC0415 - an extra, and heavy
        except ImportError as error:
            raise MissingBotocore from error
        self._profile = profile
        self._credentials: Any = None

    async def keep_updated(self, signer: Signer) -> None:
        """Keep ``signer`` up to date until cancelled. If renewal fails, the previous key stays in use."""
        problem = None
        while True:
            try:
                signer.use(*await asyncio.to_thread(self.find))
                problem = None
            except NoCredentials as error:
                if str(error) != problem:
                    logger.warning("no AWS credentials: %s", error)
                problem = str(error)
            await asyncio.sleep(AGAIN_SECONDS if problem else POLL_SECONDS)

    def find(self) -> AccessKey:
        """Return the current key. Blocks on files, metadata services and STS. Raises :class:`NoCredentials`."""
        try:
            if not isinstance(self._credentials, RefreshableCredentials):
                self._credentials = Session(profile=self._profile).get_credentials()
            key = self._credentials and self._credentials.get_frozen_credentials()
        except Exception as error:  # botocore raises a plain RuntimeError for an expired key, and more for odd output
            raise NoCredentials(str(error)) from error
        if key is None:
            raise NoCredentials("none in the environment, the profile, the container or the instance metadata")
        return AccessKey(key.access_key, key.secret_key, key.token)
