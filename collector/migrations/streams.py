"""Find the last point of an OTLP stream under the identity that 0.1.0 gave it at first (pure).

The ledger has only a digest of that identity, so it cannot be rewritten. Without the point, the stream would look new,
and its requests could count twice.
"""

from collections.abc import Callable, Hashable

from collector.ingest.submission import LastPoint


def pop_former_point(
    last_points: dict[bytes, LastPoint], stream: Hashable, digest_of: Callable[[Hashable], bytes]
) -> LastPoint | None:
    """Remove and return the point that ``last_points`` has under the former identity of ``stream``, if any."""
    match stream:
        # ``sequence`` is the start time of a cumulative stream. The former identity has neither that nor the scope.
        case (resource, _scope, name, attributes, sequence):
            digest = digest_of((resource, name, attributes))
            if digest in last_points and sequence in ("delta", last_points[digest].start_ns):
                return last_points.pop(digest)
    return None
