"""The noise benchmark: its command line, its scoring, and the targets that the alerts must meet."""

import json
from pathlib import Path

import pytest

from benchmarks.noise import SEEDS, main, replay
from benchmarks.noise_peers import GATUS
from benchmarks.noise_worlds import WEEK_SECONDS, History, generate_world, score
from tests.simulated_monitor.faults import Fault, Message, Network


def test_it_prints_each_message_as_json_and_the_peers_beside_it(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    faults = [[5_000, 5_005, 0, "error"], [90_000, 90_060, 1, "error"]]
    (tmp_path / "worlds.json").write_text(json.dumps([{"services": 2, "seconds": WEEK_SECONDS, "faults": faults}]))
    main([str(tmp_path / "worlds.json"), "--page-after", "45s"])
    output = capsys.readouterr()
    page, resolved = map(json.loads, output.out.splitlines())
    assert page == {"world": 0, "at": pytest.approx(90_046.5, abs=1.5), "kind": "page", "services": [1]}
    assert (resolved["kind"], resolved["services"]) == ("resolved", [1])
    assert "Gatus" in output.err


@pytest.mark.parametrize(
    ("text", "options"),
    [
        ("{", []),
        ("[]", []),
        ('[{"services": 1}]', []),
        ('[{"services": 1, "seconds": 9, "faults": [[1, 2, 1, "error"]]}]', []),
        ('[{"services": 1, "seconds": 9, "faults": []}]', ["--page-after", "soon"]),
    ],
)
def test_bad_input_is_a_usage_error(tmp_path: Path, text: str, options: list[str]) -> None:
    (tmp_path / "worlds.json").write_text(text)
    with pytest.raises(SystemExit, match="2"):
        main([str(tmp_path / "worlds.json"), *options])


def test_a_connection_attempt_outlasts_a_short_hang() -> None:
    network = Network([Fault(10, 12, 0, "hang")])
    assert network.request(0, 10, timeout_seconds=10) == (13.15, None)
    assert network.request(0, 10, timeout_seconds=2) == (12, "hang")


def test_scoring_finds_useless_pages_missed_outages_and_wrong_all_clears() -> None:
    faults = (Fault(100, 105, 0, "error"), Fault(2_000, 2_400, 0, "error"), Fault(2_000, 2_400, 1, "hang"))
    messages = [(103, "page"), (120, "resolved"), (2_030, "page"), (2_200, "resolved")]
    result = score([History(2, WEEK_SECONDS, faults)], [[Message(at, kind, (0,)) for at, kind in messages]])
    assert (result.pages, result.useless, result.messages) == (2, 1, 4)
    assert (result.outages, result.missed, result.resolved_while_down, result.median_delay_seconds) == (2, 1, 1, 30)


@pytest.mark.proof(part="alerts")
def test_default_settings_page_soon_and_rarely_in_vain() -> None:
    worlds = [generate_world(seed) for seed in SEEDS]
    ours = score(worlds, [replay(world, {}) for world in worlds])
    assert ours.useless <= 4
    assert ours.messages <= 28
    assert ours.median_delay_seconds <= 35
    assert ours.missed == ours.resolved_while_down == 0


@pytest.mark.proof(part="alerts")
def test_a_wait_of_two_minutes_is_as_quiet_as_gatus_and_25_seconds_sooner() -> None:
    worlds = [generate_world(seed) for seed in SEEDS]
    ours = score(worlds, [replay(world, {"page_after": "2m"}) for world in worlds])
    gatus = score(worlds, [GATUS.replay(world) for world in worlds])
    assert ours.useless <= gatus.useless
    assert ours.median_delay_seconds <= gatus.median_delay_seconds - 25
    assert ours.missed == ours.resolved_while_down == 0
