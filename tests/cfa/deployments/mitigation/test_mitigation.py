"""Automatic mitigations: deciding, applying and reverting them."""

import asyncio
import json
import sys
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web

from cfa.config.mitigation import Hook, MitigationConfig
from cfa.deployments.mitigation.decision import (
    MitigationInputs,
    MitigationReason,
    MitigationRecord,
    UndoReason,
    decide,
    decide_undo,
)
from cfa.deployments.mitigation.hooks import HookFailed, call
from cfa.deployments.mitigation.mitigator import Journal, Mitigator
from cfa.engine.views import StatusOverview
from cfa.incidents.incident import Incident
from fivenines_core.wire.incident import IncidentEvidence, IncidentObservers

HOOKS = (
    Hook(name="shift-zone", on="zone", url="http://127.0.0.1:1/"),
    Hook(name="roll-back", on="version", url="http://127.0.0.1:1/", undo=False),
)
ACT = MitigationConfig(mode="act", hooks=HOOKS)


def incident(**changes: Any) -> Incident:
    """A zone that fails for canaries of two zones, paged at 100."""
    made = Incident(
        id="i-1",
        severity="page",
        scope={"zone": "az1"},
        operations=("read",),
        side="both",
        opened_at=100.0,
        first_failure_at=98.0,
        paged_at=100.0,
        reason="r",
        summary="s",
        evidence=IncidentEvidence(failures=40),
        witnesses=IncidentObservers(bad=("az2-canary-1", "az3-canary-1")),
    )
    return replace(made, **changes)


def situation(
    *incidents: Incident, taken: tuple[MitigationRecord, ...] = (), at: float = 110.0, blind: bool = False
) -> MitigationInputs:
    """What is known at ``at``."""
    routers = {"az1-router-1": "az1", "az2-router-1": "az2"}
    return MitigationInputs(at=at, incidents=incidents, blind=blind, zone_of_router=routers, taken=taken)


def done(**changes: Any) -> MitigationRecord:
    """An action that was done at 105."""
    made = MitigationRecord(
        key="i-1/shift-zone",
        hook="shift-zone",
        incident="i-1",
        scope={"zone": "az1"},
        decided_at=104.0,
        dry_run=False,
        done_at=105.0,
    )
    return replace(made, **changes)


ELSEWHERE = incident(id="i-2", scope={"zone": "az2"})
REGION = incident(id="i-2", scope={"region": "local"})
SICK = incident(id="i-2", severity="ticket", scope={"observer_zone": "az3"})
ALONE = IncidentObservers(bad=("az2-canary-1", "az3-canary-1"), untrusted=("az3-canary-1",))


@pytest.mark.parametrize(
    ("changes", "others", "reason"),
    [
        ({}, {}, MitigationReason.ACT),
        ({"severity": "ticket"}, {}, MitigationReason.NOT_A_PAGE),
        ({"state": "closed"}, {}, MitigationReason.OVER),
        ({"category": "durability"}, {}, MitigationReason.NOT_AVAILABILITY),
        ({"scope": {"endpoint": "fips"}}, {}, MitigationReason.NO_HOOK),
        ({"muted_by": ("m-1",)}, {}, MitigationReason.MUTED),
        ({"witnesses": ALONE}, {}, MitigationReason.LONE_WITNESS),
        ({}, {"blind": True}, MitigationReason.BLIND),
        ({}, {"at": 101.0}, MitigationReason.YOUNG),
        ({}, {"taken": (done(),)}, MitigationReason.TAKEN),
        ({}, {"taken": (done(key="k", incident="i-0", scope={"zone": "az3"}),)}, MitigationReason.REDUNDANCY),
        ({}, {"taken": tuple(done(key=f"k{n}", dry_run=True) for n in range(3))}, MitigationReason.VELOCITY),
    ],
)
def test_no_action_is_taken_in_doubt_and_the_reason_is_named(
    changes: dict[str, Any], others: dict[str, Any], reason: MitigationReason
) -> None:
    """An action needs a current page about availability, two trusted observers and a hook, and is rate limited."""
    one = incident(**changes)
    assert decide(ACT, one, situation(one, **others)).reason is reason


@pytest.mark.parametrize("other", [ELSEWHERE, REGION, SICK], ids=["two zones", "region", "observers of another zone"])
def test_capacity_is_not_removed_when_several_zones_look_bad(other: Incident) -> None:
    """The observer may be at fault. A version that is bad everywhere is still rolled back."""
    assert decide(ACT, incident(), situation(incident(), other)).reason is MitigationReason.MANY_ZONES
    version = incident(id="i-3", scope={"version": "2"})
    assert decide(ACT, version, situation(version, other)).reason is MitigationReason.ACT


def test_dry_run_is_the_default_and_off_does_nothing() -> None:
    """Installing the program must not move anybody's traffic."""
    assert MitigationConfig().mode == "dry_run"
    reasons = [
        decide(MitigationConfig(mode=m, hooks=HOOKS), incident(), situation(incident())).reason
        for m in ("dry_run", "off")
    ]
    assert reasons == [MitigationReason.DRY_RUN, MitigationReason.OFF]


@pytest.mark.parametrize(
    ("now", "healthy", "answer"),
    [
        ((incident(),), True, UndoReason.OPEN),
        ((incident(state="closed", closed_at=100.0),), True, UndoReason.JUST_OVER),
        ((incident(state="closed", closed_at=60.0),), False, UndoReason.UNHEALTHY),
        ((incident(state="closed", closed_at=60.0), incident(id="i-9")), True, UndoReason.HURT_AGAIN),
        ((incident(state="closed", closed_at=60.0),), True, UndoReason.UNDO),
        ((), True, UndoReason.UNDO),
    ],
)
def test_an_action_is_reverted_after_the_incident_ends_and_the_check_is_healthy(
    now: tuple[Incident, ...], healthy: bool, answer: UndoReason
) -> None:
    """It is not reverted early, or where failures have returned."""
    assert decide_undo(ACT, done(), situation(*now), healthy=healthy) is answer


def test_a_hook_is_a_command_or_a_url_and_never_both() -> None:
    """Configuration errors say what would be right."""
    for wrong in ({}, {"command": ("a",), "url": "http://x"}, {"command": ("a",), "socket": "/x"}):
        with pytest.raises(ValueError, match=r"either a command or a url|belong to a url"):
            Hook.model_validate({"name": "x", "on": "zone", **wrong})


async def test_a_command_gets_literal_arguments_the_incident_on_stdin_and_a_minimal_environment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """No shell interprets the arguments, and our secrets are not passed on."""
    monkeypatch.setenv("SECRET", "x")
    program = "import json,os,sys; json.dump([sys.argv[1:], json.load(sys.stdin), sorted(os.environ)], open(sys.argv[1], 'w'))"
    out = tmp_path / "out"
    hook = Hook(name="x", on="zone", command=(sys.executable, "-c", program, str(out), "$HOME; echo *"))
    assert await call(hook, "do", {"key": "k", "scope": {"zone": "az1"}})
    arguments, body, environment = json.loads(out.read_text())
    assert arguments == [str(out), "$HOME; echo *"]
    assert body == {"verb": "do", "hook": "x", "key": "k", "scope": {"zone": "az1"}}
    assert "SECRET" not in environment
    assert "FIVENINES_VERB" in environment


@pytest.mark.parametrize(
    ("program", "words"),
    [
        ("import time; time.sleep(60)", "within 0.5 s"),
        ("import sys; sys.exit('no such zone')", "status 1: no such zone"),
    ],
)
async def test_a_command_that_hangs_or_fails_is_stopped_and_reported(program: str, words: str) -> None:
    """The error contains its output."""
    hook = Hook(
        name="x", on="zone", command=(sys.executable, "-c", program), timeout_seconds=0.5 if "60" in program else 9
    )
    with pytest.raises(HookFailed, match=words):
        await call(hook, "do", {})


async def test_an_action_is_applied_once_followed_up_reverted_and_recorded_in_the_timeline(tmp_path: Path) -> None:
    """It uses a real socket, and a restarted engine does not repeat it."""
    requests: list[tuple[str, str]] = []
    check_statuses = [409, 200]

    async def answer(request: web.Request) -> web.Response:
        body = await request.json()
        requests.append((body["verb"], body["key"]))
        return web.Response(status=check_statuses.pop(0) if body["verb"] == "check" else 200)

    app = web.Application()
    app.router.add_post("/", answer)
    runner = web.AppRunner(app)
    await runner.setup()
    await web.UnixSite(runner, str(tmp_path / "s")).start()
    hook = Hook(name="shift-zone", on="zone", url="http://x/", socket=tmp_path / "s")
    now, seen, recorded = [110.0], [incident()], []

    async def note(_incident: str, text: str) -> None:
        recorded.append(text)

    def start_mitigator() -> Mitigator:
        return Mitigator(
            MitigationConfig(mode="act", hooks=(hook,)),
            Journal(tmp_path / "journal.json"),
            incidents=lambda: seen,
            status=lambda: StatusOverview("ALARM", 0.0, []),
            note=note,
            clock=lambda: now[0],
        )

    first = start_mitigator()
    await first.poll()
    await first.poll()
    second = start_mitigator()
    now[0] = 120.0
    await second.poll()
    assert requests == [("do", "i-1/shift-zone")]
    seen[0] = incident(state="closed", closed_at=125.0)
    for at in (130.0, 156.0, 162.0, 170.0):
        now[0] = at
        await second.poll()
    await runner.cleanup()
    assert [verb for verb, _ in requests] == ["do", "check", "check", "undo"]
    assert [text.split(",")[0].split(" since")[0] for text in recorded] == [
        "shift-zone has run",
        "canaries see no more failures",
        "shift-zone is undone: the incident is over and the hook's check reports healthy",
    ]
    assert second.view()["actions"][0]["undone_at"] == 162.0


async def test_a_standby_engine_takes_no_action(tmp_path: Path) -> None:
    idle = Mitigator(
        ACT,
        Journal(tmp_path / "j"),
        incidents=lambda: [incident()],
        status=lambda: StatusOverview("ALARM", 0.0, []),
        note=lambda *_: asyncio.sleep(0),
        leads=lambda: False,
        clock=lambda: 110.0,
    )
    await idle.poll()
    assert idle.view()["actions"] == []
