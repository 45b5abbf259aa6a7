"""Compress with zstd, which is several times quicker than deflate (pure)."""

from compression import zstd

_MAGIC = b"\x28\xb5\x2f\xfd"
_OPTIONS: dict[int, int] = {zstd.CompressionParameter.compression_level: 1, zstd.CompressionParameter.checksum_flag: 1}


def compress(data: bytes) -> bytes:
    """Return a zstd frame with a checksum."""
    return zstd.compress(data, options=_OPTIONS)


def is_compressed(data: bytes) -> bool:
    """Return whether some data begins with a zstd frame."""
    return data.startswith(_MAGIC)
