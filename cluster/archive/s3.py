"""The archive in S3, or anything that speaks its protocol (shell).

``If-None-Match: *`` makes a put conditional: if two replicas write the same key, only the first succeeds.
``ChecksumSHA256`` is verified by the store on put and by the client on get. Needs boto3 (the extra ``s3``).

S3 has supported ``If-None-Match`` on PUT since August 2024. Older compatible stores reject it (501), or ignore it and
overwrite the object. So each store is tested with :data:`PROBE` before the first put.
https://docs.aws.amazon.com/AmazonS3/latest/userguide/conditional-writes.html
"""

import asyncio
import base64
import hashlib
from collections.abc import Callable
from pathlib import Path
from typing import Any

lazy from botocore.exceptions import BotoCoreError, ClientError

from cluster.archive.store import LIST_KEYS, ArchiveUnavailable

CONNECT_SECONDS = 5.0
READ_SECONDS = 30.0
PROBE = "put-if-absent.probe"
"""The test object, which is never deleted.

It sorts after all groups (UUIDs and ``catalogue``), so filtering it out cannot end a paged listing early.
"""

_TAKEN = frozenset({"PreconditionFailed", "412"})
_ABSENT = frozenset({"NoSuchKey", "404"})
_HEADER_UNKNOWN = frozenset({"NotImplemented", "501", "InvalidArgument", "InvalidRequest", "400"})
_REMEDY = (
    "the archive needs a store that honours 'If-None-Match: *' on PUT;"
    " upgrade it, or set cluster.archive.store to directory, and start the node again"
)


def make_client(*, endpoint_url: str | None, region: str | None, credentials_file: Path | None) -> Any:
    """Create a boto3 client. Raises ArchiveUnavailable if boto3 is not installed.

    Credentials come from ``credentials_file``, in the format of ``~/.aws/credentials``, or from the usual environment.
    """
    try:
        import boto3  # noqa: PLC0415
        import botocore.session  # noqa: PLC0415
        from botocore.config import Config  # noqa: PLC0415
    except ImportError as error:
        raise ArchiveUnavailable("an archive in S3 needs boto3: python -m pip install 'boto3>=1.45'") from error
    session = botocore.session.get_session()
    if credentials_file is not None:
        session.set_config_variable("credentials_file", str(credentials_file))
    config = Config(
        connect_timeout=CONNECT_SECONDS,
        read_timeout=READ_SECONDS,
        retries={"mode": "standard", "max_attempts": 2},
        s3={"addressing_style": "path"} if endpoint_url else {},
    )
    made = boto3.session.Session(botocore_session=session, region_name=region)
    return made.client("s3", endpoint_url=endpoint_url, config=config)


class S3Store:
    """Objects of one bucket under a prefix; ``client`` comes from :func:`make_client`. Its calls block: each runs in a thread."""

    def __init__(self, client: Any, *, bucket: str, prefix: str = "") -> None:
        self._client, self._bucket = client, bucket
        self._prefix = f"{prefix.strip('/')}/" if prefix.strip("/") else ""
        self._overwrites: bool | None = None  # whether the store ignores If-None-Match; None until that is tested

    async def put_if_absent(self, key: str, data: bytes) -> bool:
        """See :class:`cluster.archive.store.ObjectStore`."""
        if self._overwrites is None:
            text = b"Whether this store honours If-None-Match: *\n"
            # If the same key can be put twice, the store ignores the condition.
            self._overwrites = await self._put(PROBE, text) and await self._put(PROBE, text)
        if self._overwrites:
            raise ArchiveUnavailable(f"the store of bucket {self._bucket} replaces objects that are there: {_REMEDY}")
        return await self._put(key, data)

    async def _put(self, key: str, data: bytes) -> bool:
        checksum = base64.b64encode(hashlib.sha256(data).digest()).decode()
        answer = await self._do(
            lambda: self._client.put_object(
                Bucket=self._bucket,
                Key=self._prefix + key,
                Body=data,
                IfNoneMatch="*",
                ChecksumAlgorithm="SHA256",
                ChecksumSHA256=checksum,
            ),
            nothing_when=_TAKEN,
        )
        return answer is not None

    async def get(self, key: str) -> bytes | None:
        """See :class:`cluster.archive.store.ObjectStore`."""

        def read() -> bytes:
            answer = self._client.get_object(Bucket=self._bucket, Key=self._prefix + key, ChecksumMode="ENABLED")
            content: bytes = answer["Body"].read()
            return content

        return await self._do(read, nothing_when=_ABSENT)

    async def list(self, prefix: str, after: str = "") -> tuple[str, ...]:
        """See :class:`cluster.archive.store.ObjectStore`."""
        start = {"StartAfter": self._prefix + after} if after else {}
        answer = await self._do(
            lambda: self._client.list_objects_v2(
                Bucket=self._bucket, Prefix=self._prefix + prefix, MaxKeys=LIST_KEYS, **start
            )
        )
        found = (one["Key"].removeprefix(self._prefix) for one in (answer or {}).get("Contents", ()))
        return tuple(name for name in found if name != PROBE)

    async def delete(self, key: str) -> None:
        """See :class:`cluster.archive.store.ObjectStore`."""
        await self._do(lambda: self._client.delete_object(Bucket=self._bucket, Key=self._prefix + key))

    async def _do[T](self, work: Callable[[], T], *, nothing_when: frozenset[str] = frozenset()) -> T | None:
        """Run a boto3 call in a thread. Return None if it fails with one of the error codes in ``nothing_when``."""
        try:
            return await asyncio.to_thread(work)
        except ClientError as error:
            code = error.response.get("Error", {}).get("Code")
            if code in nothing_when:
                return None
            remedy = f"; {_REMEDY}" if error.operation_name == "PutObject" and code in _HEADER_UNKNOWN else ""
            raise ArchiveUnavailable(f"S3 refuses: {error}{remedy}") from error
        except (BotoCoreError, OSError) as error:
            raise ArchiveUnavailable(f"S3 does not answer: {error}") from error
