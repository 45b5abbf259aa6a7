"""Frames between zone processes: length, checksum, msgpack; and the hello that proves a shared secret (pure).

``length:u32 crc32:u32 payload``, big-endian. An empty payload is a sign of life; any other is an array of frames, all that were sent
during a turn of the loop: checked and decoded together, they cost little more than one.
"""

import hmac
import struct
import zlib

import msgspec

from cluster.contract.formats import OLDEST
from cluster.contract.messages import Body

MAX_FRAME_BYTES = 16 * 1024 * 1024
_HEADER = struct.Struct(">II")
_ARRAY, _ARRAY_MARK = struct.Struct(">BI"), 0xDD
"""MessagePack's head of an array with a 32-bit length."""


class BadFrame(Exception):
    """The peer's bytes are not frames: wrong checksum, too long, or not decodable."""


class FrameKind:
    """``GONE``: the ask was never looked at (no such component now); ``LOST``: its component fell while serving it.

    Plain numbers: each message is asked several times what it is, and a member of an Enum takes 0.1 µs to find (Python 3.11).
    """

    TELL = 0
    ASK = 1
    ANSWER = 2
    GONE = 3
    LOST = 4
    FORMAT = 5
    """From zone to zone: the region writes the format ``id`` from now on."""
    LEAVING = 6
    """From zone to zone: the sender stops in a moment. It answers what is under way; ask it nothing more."""


class Frame(msgspec.Struct, array_like=True, frozen=True, gc=False):
    """One message from component to component. ``id`` pairs ask and answer; ``seconds`` is the asker's patience."""

    kind: int
    id: int
    sender: str
    receiver: str
    seconds: float
    body: Body | None


class Hello(msgspec.Struct, array_like=True, frozen=True):
    """A step of the handshake: challenge (nonce), hello (zone, nonce, proof), welcome (zone, nonce, proof)."""

    zone: str
    nonce: bytes
    proof: bytes
    reads: int = OLDEST
    """The newest format that the sender reads; older versions neither send nor read this field."""


_encoder = msgspec.msgpack.Encoder()
_frames = msgspec.msgpack.Decoder(tuple[Frame, ...])
_hellos = msgspec.msgpack.Decoder(Hello)


def encode_frame(frame: Frame) -> bytes:
    """A frame as :func:`join` takes it; raises :class:`BadFrame`."""
    encoded = _encoder.encode(frame)
    if len(encoded) > MAX_FRAME_BYTES - _ARRAY.size:
        raise BadFrame("too long")
    return encoded


def join(frames: list[bytes]) -> bytes:
    """Encoded frames in a payload with its header; in several, when they are too long for one. None at all are a sign of life."""
    if len(frames) > 1 and sum(map(len, frames)) > MAX_FRAME_BYTES - _ARRAY.size:
        half = len(frames) // 2
        return join(frames[:half]) + join(frames[half:])
    return _with_header(b"".join((_ARRAY.pack(_ARRAY_MARK, len(frames)), *frames)) if frames else b"")


def encode_hello(hello: Hello) -> bytes:
    """A step of the handshake with its header."""
    return _with_header(_encoder.encode(hello))


def _with_header(payload: bytes) -> bytes:
    return _HEADER.pack(len(payload), zlib.crc32(payload)) + payload


def split(buffer: bytearray, *, limit: int = MAX_FRAME_BYTES, at_most: int | None = None) -> list[bytes]:
    """Whole payloads (``at_most`` so many) at the front of ``buffer``, removed from it; raises :class:`BadFrame`."""
    payloads: list[bytes] = []
    at = 0
    while len(buffer) - at >= _HEADER.size and (at_most is None or len(payloads) < at_most):
        length, checksum = _HEADER.unpack_from(buffer, at)
        if length > limit:
            raise BadFrame("too long")
        end = at + _HEADER.size + length
        if len(buffer) < end:
            break
        payload = bytes(memoryview(buffer)[at + _HEADER.size : end])
        if zlib.crc32(payload) != checksum:
            raise BadFrame("checksum")
        payloads.append(payload)
        at = end
    del buffer[:at]
    return payloads


def decode_frames(payload: bytes) -> tuple[Frame, ...]:
    """The frames of a payload; raises :class:`BadFrame`."""
    try:
        return _frames.decode(payload)
    except msgspec.MsgspecError as error:
        raise BadFrame(str(error)) from error


def decode_hello(payload: bytes) -> Hello:
    """A step of the handshake; raises :class:`BadFrame`."""
    try:
        return _hellos.decode(payload)
    except msgspec.MsgspecError as error:
        raise BadFrame(str(error)) from error


def proof(secret: bytes, side: str, zone: str, challenge: bytes, nonce: bytes) -> bytes:
    """Return a proof of holding ``secret``. ``side`` (dial or accept) keeps it from being replayed."""
    return hmac.digest(secret, b"\0".join((side.encode(), zone.encode(), challenge, nonce)), "sha256")
