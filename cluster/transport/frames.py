"""The wire format between zones: frames, and the handshake that proves a shared secret (pure).

The layout is ``length:u32 crc32:u32 payload``, big-endian. An empty payload is a heartbeat. After the handshake, any
other is a MessagePack array of frames, because checking and decoding a batch costs little more than one frame.
"""

import hmac
import struct
import zlib

import msgspec

from cluster.contract.messages import Body

MAX_FRAME_BYTES = 16 * 1024 * 1024
_HEADER = struct.Struct(">II")
_ARRAY, _ARRAY_MARK = struct.Struct(">BI"), 0xDD
"""MessagePack's head of an array with a 32-bit length."""


class BadFrame(Exception):
    """The peer's bytes are not frames: wrong checksum, too long, or not decodable."""


class FrameKind:
    """The kinds of frame. ``TELL`` is a one-way message, ``ASK`` a request, and ``ANSWER`` its response."""

    TELL = 0
    ASK = 1
    ANSWER = 2
    GONE = 3
    """The request was not processed, because its receiver is not running."""
    LOST = 4
    """The receiver stopped while serving the request, so the outcome is unknown."""
    FORMAT = 5
    """From zone to zone: the region writes a newer data format from now on. The frame's ``id`` is its version."""
    LEAVING = 6
    """From zone to zone: the sender is about to stop. It finishes open requests, but must be sent no new ones."""


class Frame(msgspec.Struct, array_like=True, frozen=True, gc=False):
    """One message between components. ``id`` pairs a response with its request, and ``seconds`` is the timeout."""

    kind: int
    id: int
    sender: str
    receiver: str
    seconds: float
    body: Body | None


class Hello(msgspec.Struct, array_like=True, frozen=True):
    """One of the handshake's three messages.

    The accepting side sends a nonce as a challenge. The dialling side answers with its own nonce and its proof. The
    accepting side then sends its proof. A ``nonce`` or ``proof`` that a step does not need is empty.
    """

    zone: str
    nonce: bytes
    proof: bytes
    reads: int
    """The newest format that the sender reads. A zone of 0.7.0 withholds messages from one that does not say so."""


_encoder = msgspec.msgpack.Encoder()
_frames = msgspec.msgpack.Decoder(tuple[Frame, ...])
_hellos = msgspec.msgpack.Decoder(Hello)


def encode_frame(frame: Frame) -> bytes:
    """Encode a frame for :func:`join`; raises :class:`BadFrame`."""
    encoded = _encoder.encode(frame)
    if len(encoded) > MAX_FRAME_BYTES - _ARRAY.size:
        raise BadFrame("too long")
    return encoded


def join(frames: list[bytes]) -> bytes:
    """Pack encoded frames into one payload with its header, or several if too long. An empty list is a heartbeat."""
    if len(frames) > 1 and sum(map(len, frames)) > MAX_FRAME_BYTES - _ARRAY.size:
        half = len(frames) // 2
        return join(frames[:half]) + join(frames[half:])
    return _with_header(b"".join((_ARRAY.pack(_ARRAY_MARK, len(frames)), *frames)) if frames else b"")


def encode_hello(hello: Hello) -> bytes:
    """Encode a handshake message with its header."""
    return _with_header(_encoder.encode(hello))


def _with_header(payload: bytes) -> bytes:
    return _HEADER.pack(len(payload), zlib.crc32(payload)) + payload


def split(buffer: bytearray, *, limit: int = MAX_FRAME_BYTES, at_most: int | None = None) -> list[bytes]:
    """Remove and return up to ``at_most`` complete payloads from the front of ``buffer``; raises :class:`BadFrame`."""
    payloads: list[bytes] = []
    offset = 0
    while len(buffer) - offset >= _HEADER.size and (at_most is None or len(payloads) < at_most):
        length, checksum = _HEADER.unpack_from(buffer, offset)
        if length > limit:
            raise BadFrame("too long")
        end = offset + _HEADER.size + length
        if len(buffer) < end:
            break
        payload = bytes(memoryview(buffer)[offset + _HEADER.size : end])
        if zlib.crc32(payload) != checksum:
            raise BadFrame("checksum")
        payloads.append(payload)
        offset = end
    del buffer[:offset]
    return payloads


def decode_frames(payload: bytes) -> tuple[Frame, ...]:
    """Return the frames of a payload; raises :class:`BadFrame`."""
    try:
        return _frames.decode(payload)
    except msgspec.MsgspecError as error:
        raise BadFrame(str(error)) from error


def decode_hello(payload: bytes) -> Hello:
    """Return a step of the handshake; raises :class:`BadFrame`."""
    try:
        return _hellos.decode(payload)
    except msgspec.MsgspecError as error:
        raise BadFrame(str(error)) from error


def proof(secret: bytes, side: str, zone: str, challenge: bytes, nonce: bytes) -> bytes:
    """Return a proof that ``zone`` holds ``secret``.

    The two nonces tie it to one connection. ``side`` (dial or accept) keeps one side's proof from serving the other.
    """
    return hmac.digest(secret, b"\0".join((side.encode(), zone.encode(), challenge, nonce)), "sha256")
