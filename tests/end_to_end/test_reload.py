"""Real processes apply a changed configuration, or reject it and keep running."""

import json
import os
import signal
import sys
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from tests.end_to_end.reload_support import FIVENINES, Setup, failures, notifications, until
from tests.ports import free_port
from tests.site import site

pytestmark = pytest.mark.end_to_end


def await_probes(target, count: int) -> None:
    """Wait until a site has had this many further requests."""
    expected = target.asked + count
    until(lambda: target.asked >= expected)


@pytest.mark.slow
def test_an_invalid_configuration_is_rejected_by_name_and_the_old_settings_stay(tmp_path: Path) -> None:
    with site() as shop, site() as blog:
        setup = Setup(tmp_path, services={"shop": shop.url()}, notify=[{"webhook": shop.url()}])
        both, twice = {"shop": shop.url(), "blog": blog.url()}, free_port()
        (tmp_path / "garbage.pem").write_text("nonsense")
        wrong: dict[str, dict[str, Any]] = {
            "cfa.prot: no such key": {"cfa": {"prot": 1}},
            "cfa.data_dir cannot change": {"cfa": {"data_dir": "elsewhere"}},
            str(shop.port): {"console": {"port": shop.port}},
            "nowhere": {"notify": [{"slack": "nowhere"}]},
            "'name: webhook'": {"notify": [{"webhook": blog.url()}, {"webhook": shop.url()}]},
            "certificate": {"canary": {"ca_file": "garbage.pem"}},
        }
        with setup.running(FIVENINES, "up") as process:
            assert setup.successful()
            for reason, changes in wrong.items():
                assert reason in "\n".join(setup.reload(1, services=both, **changes)["problems"])
                assert not any(map(setup.successful, ("collector", "cfa", "console")))
            asked = shop.asked
            until(lambda: shop.asked > asked and setup.get("console", "/api/health"))
            assert blog.asked == 0

            # This shows only when the components start, after the canary has taken the new check.
            outcome = setup.reload(1, services=both, console={"port": twice}, cfa={"port": twice})
            assert "cannot start" in "\n".join(outcome["problems"])
            assert not any(map(setup.successful, ("collector", "cfa", "console")))
            await_probes(shop, 2)  # a probe that was under way has arrived by now
            asked_before_rollback = blog.asked
            await_probes(shop, 3)
            assert (blog.asked, shop.posts) == (asked_before_rollback, [])

            setup.write(services=both)
            process.send_signal(signal.SIGHUP)
            until(lambda: blog.asked > asked_before_rollback)
            assert setup.reload(0, services=both)["restarted"] == []
            assert setup.successful()
    assert process.returncode == 0
    assert CliRunner().invoke(app, ["config", "reload", "--config", str(setup.file)]).exit_code == 2


@pytest.mark.proof(part="deployments")
def test_a_separate_canary_takes_a_change_in_place(tmp_path: Path) -> None:
    with site() as shop, site() as blog:
        setup = Setup(tmp_path, services={"shop": shop.url()})
        setup.settings["canary"] |= {"collectors": [f"http://127.0.0.1:{setup.settings['collector']['port']}"]}
        setup.write()
        canary = (FIVENINES, "canary", "run", "--zone", "local")
        with setup.running(FIVENINES, "collector", "run"), setup.running(*canary) as process:
            both = {"shop": shop.url(), "blog": blog.url()}
            setup.write(services=both)
            process.send_signal(signal.SIGHUP)
            until(lambda: blog.asked)
            assert setup.reload(0, services={"blog": blog.url()})["restarted"] == []
            moved = {"admin_ports": {"local": free_port()}}
            assert setup.reload(0, services=both, canary=moved)["restarted"] == ["canary-local"]


@pytest.mark.proof(part="deployments")
def test_up_follows_the_file_and_its_mistakes_are_tickets(tmp_path: Path) -> None:
    with site() as shop, site() as blog, site() as hook:
        setup = Setup(tmp_path, services={"shop": shop.url()}, notify=[{"webhook": hook.url()}])
        with setup.running(FIVENINES, "up", "--auto-reload"):
            setup.write(services={"shop": shop.url(), "blog": blog.url()})
            until(lambda: blog.asked)
            setup.write(cfa={"prot": 1})
            until(lambda: notifications(hook, "ticket"))
            assert f"{setup.file}:" in notifications(hook, "ticket")[0]["summary"]
            listed = CliRunner().invoke(app, ["incidents", "--config", str(setup.file)])
            assert "using the settings that are running" in listed.output
            assert "reload_rejected" in listed.output, "the commands still reach the running engine"


@pytest.mark.slow
def test_no_process_changes_if_another_refuses(tmp_path: Path) -> None:
    setup, port = Setup(tmp_path), free_port()
    with site() as taken, setup.running(FIVENINES, "collector", "run"), setup.running(FIVENINES, "console", "run"):
        assert setup.reload(1, collector={"port": port}, console={"port": taken.port})["process"] == "console"
        assert setup.successful("collector")
        setup.settings["collector"]["port"] = port
        assert setup.reload(0)["changed"] == ["collector.port"]
        assert setup.successful("collector")


@pytest.mark.slow
@pytest.mark.parametrize("nohup", [[], ["nohup"]])
def test_a_closed_terminal_stops_it_except_under_nohup(tmp_path: Path, nohup: list[str]) -> None:
    setup, (window, terminal) = Setup(tmp_path), os.openpty()
    reset_sighup = (
        "import signal; signal.signal(signal.SIGHUP, signal.SIG_DFL)"  # the tests may run under nohup themselves
    )
    login = (
        sys.executable,
        "-c",
        f"{reset_sighup}; import os, sys; os.login_tty(0); os.execvp(sys.argv[1], sys.argv[1:])",
    )
    with setup.running(*login, *nohup, FIVENINES, "collector", "run", stdin=terminal) as process:
        setup.write(collector={"prot": 1})
        process.send_signal(signal.SIGHUP)
        until(lambda: not setup.successful())
        os.close(terminal)
        os.close(window)
        if nohup:
            assert setup.reload(0, collector={"connections_max": 99})["restarted"] == ["collector"]
        else:
            process.wait(60)
            assert list(setup.state.glob("reload/*")) == []


@pytest.mark.slow
def test_an_open_page_stays_one_page_until_its_service_is_removed(tmp_path: Path) -> None:
    """Meanwhile collector and engine restart, and a new destination gets the page of a new service."""
    with site() as shop, site() as blog, site() as wiki, site() as hook, site() as new_hook:
        first = {"shop": shop.url(), "wiki": wiki.url()}
        setup = Setup(tmp_path, services=first, notify=[{"webhook": hook.url()}])
        with setup.running(FIVENINES, "up"):
            shop.status = 500
            until(lambda: notifications(hook, "trigger"))
            before = failures(setup, "shop")
            setup.settings["notify"].append({"webhook": new_hook.url()})
            more = first | {"blog": {"checks": blog.url(), "objective": "99.9 %", "slow": "2000 ms"}}
            taken = setup.reload(0, services=more, collector={"connections_max": 99})
            assert taken["restarted"] == ["collector", "cfa"]
            assert failures(setup, "shop") >= before
            until(lambda: blog.asked >= 4 and failures(setup, "shop") > before)
            between = failures(setup, "shop")
            (page,) = notifications(hook, "trigger")
            assert notifications(hook, "resolve") == []

            setup.reload(0, services={"wiki": wiki.url(), "blog": blog.url()})
            until(lambda: notifications(hook, "resolve"))
            assert [(one["id"], one["closed_reason"]) for one in notifications(hook, "resolve")] == [
                (page["id"], "no_longer_watched")
            ]
            status = json.loads(setup.get("cfa", "/v1/status"))
            assert {cell["endpoint"] for cell in status["matrix"]} == {"wiki", "blog"}
            assert failures(setup, "shop") >= between > before > 0

            blog.status = 500
            until(
                lambda: all(
                    any("blog" in one["summary"] for one in notifications(it, "trigger")) for it in (hook, new_hook)
                )
            )
            assert len(notifications(hook, "trigger")) == 2
