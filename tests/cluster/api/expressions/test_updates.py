"""The cost of updates."""

from unittest.mock import Mock

from cluster.api.expressions.updates import SetChange


def test_adding_to_a_set_takes_linear_time() -> None:
    hashed = []

    class Member(str):
        __slots__ = ()

        def __hash__(self) -> int:
            hashed.append(self)
            return super().__hash__()

    members = [Member(number) for number in range(300)]
    path = Mock(read=lambda *_: {"SS": members[:200]})
    scope = Mock(values={":more": {"SS": members[100:]}})
    assert SetChange(path, ":more", add=True).result({}, scope) == {"SS": members}
    assert len(hashed) < 3 * len(members)
