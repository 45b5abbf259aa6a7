"""While the engine's database is only in memory, what concerns money is refused, and the rest gets a warning."""

import pytest

from cfa.state import file as state_file
from fivenines_core.wire.api_requests import WARNING_HEADER
from tests.cfa.customers.closed_month import closed_month
from tests.collector.ledger.ledger_samples import no_writes


@pytest.mark.slow
async def test_what_concerns_money_is_confirmed_only_once_it_is_on_disk(tmp_path, monkeypatch):
    monkeypatch.setattr(state_file, "RETRY_SECONDS", 0.0)
    async with closed_month(tmp_path) as site:
        await site.rows()
        who = {"by": "ada", "reason": "a test"}
        record = who | {"services": ["shop"], "start": site.month.start, "end": site.month.start + 600}
        mute = {"by": "ada", "scope": {"service": "shop"}, "ends_at": site.now() + 600}
        changes = {
            "/v1/recorded-times": record,
            f"/v1/incidents/{site.shared.id}/exclude": who,
            "/v1/maintenance": mute | {"exclude": True},
            "/v1/customers/send": {"by": "ada", "period": site.month.name},
        }
        with no_writes():
            refusals = [await site.engine("POST", path, body=body) for path, body in changes.items()]
            silence = await site.engine("POST", "/v1/silences", body=mute)
        assert [(reply.status, reply.json()["error"]) for reply in refusals] == [(503, "cannot_store")] * len(changes)
        assert silence.status == 201
        assert "cannot write to its disk" in silence.headers[WARNING_HEADER]

        repeated = await site.engine("POST", "/v1/recorded-times", body=record)
        assert WARNING_HEADER not in repeated.headers
        await site.restart()
        actions = (await site.call("GET", "/v1/actions"))["actions"]
    assert [action["kind"] for action in actions[:2]] == ["record_downtime", "mute"]
    assert not any(action["kind"] == "exclude" for action in actions)
