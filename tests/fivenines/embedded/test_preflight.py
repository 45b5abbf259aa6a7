"""Preflight checks for problems that would stop a stack from starting."""

import socket
from pathlib import Path

import pytest

from cluster.config.topology import Address
from fivenines.embedded.component_specs import ComponentSpec
from fivenines.embedded.preflight import StartupConflict, check_ports, lock_state_dir
from fivenines_core.model.listening import ListenAddress


def test_a_taken_port_is_named_with_its_part() -> None:
    """The error has the address, the part that needs it, and what to do."""
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        part = ComponentSpec("console", "console", None, "", 0, (Address("127.0.0.1", port),))
        with pytest.raises(StartupConflict, match=rf"127\.0\.0\.1:{port}  needed by console, held by process"):
            check_ports((part,))
    check_ports((part,))


def test_a_second_stack_in_the_same_folder_names_the_first(tmp_path: Path) -> None:
    """The lock names the process and the console of the stack that holds it, and is free again afterwards."""
    first = lock_state_dir(tmp_path, "http://127.0.0.1:8080")
    refusal = pytest.raises(StartupConflict, match=r"already up here: process \d+, console http://127\.0\.0\.1:8080")
    with first, refusal, lock_state_dir(tmp_path, ""):
        pass
    with lock_state_dir(tmp_path, ""):
        pass


@pytest.mark.parametrize(("held", "wanted"), [("::1", "::1"), ("127.0.0.1", "localhost")])
def test_ipv6_addresses_and_names_are_checked(held: str, wanted: str) -> None:
    try:
        taken = socket.create_server((held, 0), family=socket.AF_INET6 if ":" in held else socket.AF_INET)
    except OSError:
        pytest.skip("this machine has no IPv6")
    part = ComponentSpec("console", "console", None, "", 0, (ListenAddress(wanted, taken.getsockname()[1]),))
    with taken, pytest.raises(StartupConflict, match="needed by console, held by process"):
        check_ports((part,))
    check_ports((part,))


def test_a_state_folder_that_cannot_be_written_is_named_with_the_remedy(tmp_path):
    (tmp_path / "file").touch()
    refusal = pytest.raises(StartupConflict, match=r"file/state cannot be written .* writable for user \d+")
    with refusal, lock_state_dir(tmp_path / "file/state", ""):
        pass
