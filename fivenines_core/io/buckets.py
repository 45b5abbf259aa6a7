"""Connect to an S3 bucket, with the credentials that any AWS SDK would find (shell)."""

import contextlib
import os
from typing import Any

lazy from pyarrow import fs


def connect_to_bucket(url: str, endpoint_url: str | None = None, region: str | None = None) -> Any:
    """Return a pyarrow file system for ``s3://BUCKET/PREFIX``. Without a region, AWS is asked for the bucket's own."""
    endpoint_url = endpoint_url or os.environ.get("AWS_ENDPOINT_URL_S3") or os.environ.get("AWS_ENDPOINT_URL")
    if endpoint_url:
        region = region or os.environ.get("AWS_REGION") or os.environ.get("AWS_DEFAULT_REGION") or "us-east-1"
        # Some other stores refuse the checksums that AWS' SDK adds by default. pyarrow has no argument for this.
        os.environ.setdefault("AWS_REQUEST_CHECKSUM_CALCULATION", "when_required")
        os.environ.setdefault("AWS_RESPONSE_CHECKSUM_VALIDATION", "when_required")
    elif not region:
        with contextlib.suppress(OSError):  # the environment's region may still work, as in a private network
            region = fs.resolve_s3_region(url.removeprefix("s3://").partition("/")[0])
    return fs.S3FileSystem(
        region=region,
        endpoint_override=endpoint_url,
        connect_timeout=5,
        request_timeout=30,
        background_writes=False,  # they would queue a whole file in memory
    )
