"""A Unix socket is refused as such, and never looked up as a host name."""

import pytest

from tests.canary.kinds.connecting import check_of


@pytest.mark.parametrize(
    "url",
    [
        "postgres://monitor@%2Frun%2Fpostgresql/shop",
        "postgres://monitor@%40abstract/shop",
        "postgres://monitor@/shop?host=/run/postgresql",
        "postgres://monitor@localhost/shop?sslmode=disable&host=%2Frun",
        "postgresql:///shop",
        "redis://%2Frun%2Fredis.sock",
        "tcp://%2Frun%2Fapp.sock:1",
        "http://%2Fvar%2Frun%2Fdocker.sock/_ping",
    ],
)
def test_a_socket_is_refused(url):
    with pytest.raises(ValueError, match="Unix sockets are not supported"):
        check_of(url)


def test_a_password_may_begin_like_a_socket():
    assert check_of("postgres://monitor:%2Fsecret@db.example/shop").host == "db.example"
