"""The operator API: authorization, rejected requests, and the immediate effect of actions."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from cfa import process as server
from cfa.api.operators import MAX_ACTIONS_PER_MINUTE
from fivenines_core.model.listening import is_loopback
from tests.cfa.process_support import config_for
from tests.cfa.shell_world import FakeCollector, running, serving

Ask = Any


@contextlib.asynccontextmanager
async def running_api(tmp_path: Path, token: str | None = None) -> AsyncIterator[Ask]:
    """Run an alarm engine with the real evaluator. ``ask(method, path, json, headers)`` returns status and body."""
    collector = FakeCollector()
    changes: dict[str, Any] = {}
    if token is not None:
        changes["operator_token_file"] = tmp_path / "token"
        changes["operator_token_file"].write_text(token)
    async with serving(collector.application()) as feed_url:
        config = config_for(tmp_path, feed_url, **changes)
        ready = asyncio.Event()
        async with running(server.run(config, ready)), aiohttp.ClientSession() as session:
            await ready.wait()

            async def ask(method: str, path: str, json: Any = None, **more: Any) -> tuple[int, Any]:
                url = f"http://{config.host}:{config.port}{path}"
                async with session.request(method, url, json=json, **more) as answer:
                    return answer.status, await answer.json()

            yield ask


SILENCE = {"by": "ann", "scope": {"zone": "az1"}, "for_seconds": 600, "comment": "works"}


async def test_pasted_text_loses_its_control_characters_and_keeps_its_lines(tmp_path: Path) -> None:
    pasted = "\x1b[31mdisk\x1b[0m\x07 full\x00\n\tsince noon\vfixed"
    async with running_api(tmp_path) as ask:
        await ask("POST", "/v1/maintenance", SILENCE | {"comment": pasted, "public_message": pasted})
        (action,) = (await ask("GET", "/v1/actions"))[1]["actions"]
    texts = {action["text"], action["mute"]["public_message"]}
    assert texts == {"disk full\n\tsince noon\nfixed"}


async def test_a_silence_is_created_listed_and_expired(tmp_path: Path) -> None:
    """The status shows it at once, and the journal records who did what."""
    async with running_api(tmp_path) as ask:
        status, made = await ask("POST", "/v1/silences", SILENCE)
        assert status == 201
        listed = (await ask("GET", "/v1/silences"))[1]["silences"]
        assert [(one["id"], one["in_force"], one["author"]) for one in listed] == [(made["id"], True, "ann")]
        assert (await ask("GET", "/v1/maintenance"))[1] == {"maintenance": []}
        assert (await ask("DELETE", f"/v1/maintenance/{made['id']}?by=bob"))[0] == 404
        ended = await ask("DELETE", f"/v1/silences/{made['id']}?by=bob")
        assert (ended[0], ended[1]["expired_by"]) == (200, "bob")
        assert (await ask("GET", "/v1/silences"))[1] == {"silences": []}
        assert len((await ask("GET", "/v1/silences?state=all"))[1]["silences"]) == 1
        actions = (await ask("GET", "/v1/actions"))[1]["actions"]
        assert [(one["kind"], one["by"]) for one in actions] == [("expire", "bob"), ("mute", "ann")]


async def test_an_action_that_is_sent_twice_is_applied_once(tmp_path: Path) -> None:
    """A client that lost the response sends the same id again."""
    async with running_api(tmp_path) as ask:
        first = await ask("POST", "/v1/maintenance", {**SILENCE, "id": "m-mine"})
        second = await ask("POST", "/v1/maintenance", {**SILENCE, "id": "m-mine"})
        assert (first[0], second[0]) == (201, 200)
        assert first[1] == second[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("request_", "body", "refused"),
    [
        (("POST", "/v1/incidents/i-none/acknowledge"), {"by": "ann"}, (404, "unknown_incident")),
        (("POST", "/v1/incidents/i-none/note"), {"by": "ann", "text": "x"}, (404, "unknown_incident")),
        (("POST", "/v1/silences"), {"by": "ann", "for_seconds": 60}, (422, "bad_value")),
        (("POST", "/v1/silences"), {"by": "ann", "scope": {"zones": "az1"}, "for_seconds": 60}, (422, "bad_value")),
        (("POST", "/v1/silences"), {"by": "ann", "scope": {"zone": "az1"}}, (422, "bad_value")),
        (("POST", "/v1/silences"), {"by": "", "scope": {"zone": "az1"}, "for_seconds": 60}, (422, "bad_value")),
        (("POST", "/v1/silences"), {**SILENCE, "colour": "red"}, (422, "bad_value")),
        (("POST", "/v1/maintenance"), {**SILENCE, "scope": {"table": "t"}}, (422, "bad_value")),
        (("POST", "/v1/silences"), {**SILENCE, "comment": "x" * 20_000}, (413, "oversized")),
        (("DELETE", "/v1/silences/s-none?by=ann"), None, (404, "unknown_silence")),
    ],
)
async def test_rejected_actions_have_a_status_an_error_code_and_a_message(
    tmp_path: Path, request_: tuple[str, str], body: Any, refused: tuple[int, str]
) -> None:
    async with running_api(tmp_path) as ask:
        answer = await ask(*request_, body)
        assert (answer[0], answer[1]["error"]) == refused
        assert answer[1]["detail"]


async def test_actions_need_the_current_token(tmp_path: Path) -> None:
    """Anyone on the network may read. A wrong, missing or replaced token may not act."""
    async with running_api(tmp_path, token="sesame") as ask:
        assert (await ask("GET", "/v1/silences"))[0] == 200
        for headers in ({}, {"Authorization": "Bearer other"}, {"Authorization": "sesame"}):
            assert (await ask("POST", "/v1/silences", SILENCE, headers=headers))[0] == 401
        assert (await ask("POST", "/v1/silences", SILENCE, headers={"Authorization": "Bearer sesame"}))[0] == 201
        (tmp_path / "token").write_text("rotated")
        assert (await ask("POST", "/v1/silences", SILENCE, headers={"Authorization": "Bearer sesame"}))[0] == 401
        (tmp_path / "token").write_text("")  # half a rotation: the former one holds
        assert (await ask("POST", "/v1/silences", SILENCE, headers={"Authorization": "Bearer "}))[0] == 401
        assert (await ask("POST", "/v1/silences", SILENCE, headers={"Authorization": "Bearer rotated"}))[0] == 201


async def test_a_web_page_cannot_act_through_the_operators_browser(tmp_path: Path) -> None:
    """Without a token, requests that a browser makes for a page are refused, and so is what a form can send."""
    async with running_api(tmp_path) as ask:
        assert (await ask("POST", "/v1/silences", SILENCE, headers={"Origin": "http://evil.example"}))[0] == 403
        assert (await ask("POST", "/v1/silences", data=b"{}", headers={"Content-Type": "text/plain"}))[0] == 415


@pytest.mark.slow
async def test_actions_are_rate_limited(tmp_path: Path) -> None:
    """A runaway loop gets 429."""
    async with running_api(tmp_path) as ask:
        bad = [await ask("DELETE", "/v1/silences/s-none?by=x") for _ in range(MAX_ACTIONS_PER_MINUTE + 1)]
        assert {status for status, _ in bad[:-1]} == {404}
        assert bad[-1][0] == 429


@pytest.mark.parametrize(
    ("remote", "is_local"), [("127.0.0.1", True), ("::1", True), ("10.0.0.1", False), (None, False), ("odd", False)]
)
def test_without_a_token_only_loopback_addresses_may_act(remote: str | None, is_local: bool) -> None:
    assert is_loopback(remote) is is_local
