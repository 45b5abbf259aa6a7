"""Subscriptions through the API of a running alarm engine."""

from collections import Counter

import pytest

from cfa.customers.subscriptions.registry import MAX_CONFIRMATIONS_PER_HOUR
from fivenines_core.model.status_page import StatusPage
from tests.cfa.api.running_engine import engine
from tests.cfa.customers.subscriptions.support import (
    BIRCH,
    client,
    installation,
    post,
    store_subscribers,
    text_of,
    token_in,
)
from tests.cfa.mail_server import Mailbox
from tests.cfa.process_support import get
from tests.cfa.shell_world import eventually

pytestmark = pytest.mark.slow
ANN = "ann@customer.example"


async def listed(config):
    _, body = await get(config, "/v1/subscribers")
    return [each["address"] for each in body["subscribers"]]


async def test_subscribe_confirm_get_a_notice_and_leave(tmp_path):
    mailbox = Mailbox()
    async with installation(tmp_path, mailbox) as config, engine(config), client(config) as session:
        assert await post(session, "subscriptions/request", page="/status", address=ANN) == 404  # it is not open
        assert await post(session, "subscriptions/request", page="acme", address="ann") == 422
        assert await post(session, "subscriptions/request", page="acme", address=ANN) == 200
        (confirmation,) = await eventually(lambda: mailbox.mails, 60)
        assert await listed(config) == []
        token = token_in(confirmation, "confirm")
        assert await post(session, "subscriptions/confirm", page="birch", token=token) == 404
        assert await post(session, "subscriptions/confirm", page="acme", token=token) == 200
        assert await listed(config) == [ANN]

        await post(session, "notices", by="ada", text="For Birch", services=["search"])
        await post(session, "notices", by="ada", text="Slow payments", services=["shop"])
        (notice,) = await eventually(lambda: mailbox.mails[1:], 60)
        assert notice["Subject"] == "[Acme status] Notice: shop"
        assert "Slow payments" in text_of(notice)
        _, metrics = await get(config, "/metrics")
        assert "cfa_subscribers 1" in metrics
        assert ANN not in metrics

        for _ in range(2):
            assert (
                await post(session, "subscriptions/cancel", page="acme", token=token_in(notice, "unsubscribe")) == 200
            )
        assert await post(session, "subscriptions/confirm", page="acme", token=token) == 404
        assert await listed(config) == []


async def test_a_thousand_requests_stay_within_the_limits_and_leave_operators_theirs(tmp_path):
    mailbox = Mailbox()
    async with installation(tmp_path, mailbox) as config, engine(config), client(config) as session:

        async def request(address):
            return await post(session, "subscriptions/request", page="acme", address=address)

        assert {await request(ANN) for _ in range(1000)} == {200}
        statuses = Counter([await request(f"{number}{ANN}") for number in range(1000)])
        assert statuses[200] == MAX_CONFIRMATIONS_PER_HOUR - 1
        assert await request(ANN) == 429
        assert await post(session, "notices", by="ada", text="Hello") == 201
        await eventually(lambda: len(mailbox.mails) >= MAX_CONFIRMATIONS_PER_HOUR, 120)
    assert len(mailbox.mails) == MAX_CONFIRMATIONS_PER_HOUR
    assert mailbox.reached.count([ANN]) == 1


@pytest.mark.parametrize(
    ("token", "expected"), [("wrong", (401, 401, 401)), ("read", (200, 401, 401)), ("operator", (200, 200, 404))]
)
async def test_visitors_need_the_read_token_and_addresses_the_operators(tmp_path, token, expected):
    files = {}
    for name in ("read", "operator"):
        (tmp_path / name).write_text(name)
        files[f"{name}_token_file"] = tmp_path / name
    async with (
        installation(tmp_path, Mailbox()) as config,
        engine(config.model_copy(update=files)),
        client(config, headers={"Authorization": f"Bearer {token}"}) as session,
        session.get("/v1/subscribers") as listing,
    ):
        removal = await post(session, "subscribers/remove", address=ANN)
        request = await post(session, "subscriptions/request", page="acme", address=ANN)
    assert (request, listing.status, removal) == expected


async def test_addresses_are_removed_for_good_even_while_subscriptions_are_off(tmp_path):
    removed, kept = store_subscribers(tmp_path, 2, "birch")
    async with installation(tmp_path, Mailbox()) as config:
        reduced = config.model_copy(update={"status_pages": (StatusPage(), BIRCH), "status_url": None})
        async with engine(reduced), client(config) as session:
            assert await post(session, "subscriptions/request", page="birch", address=ANN) == 404
            assert await post(session, "subscribers/remove", address=removed.upper()) == 200
        async with engine(config):
            assert await listed(config) == [kept]


async def test_a_missing_page_takes_nobody_and_its_subscribers_can_leave_or_wait_for_its_return(tmp_path):
    removed, kept = store_subscribers(tmp_path, 2, "acme")
    async with installation(tmp_path, Mailbox()) as config:
        reduced = config.model_copy(update={"status_pages": (StatusPage(), BIRCH)})
        async with engine(reduced), client(config) as session:
            assert await post(session, "subscriptions/request", page="acme", address=ANN) == 404
            assert await post(session, "subscribers/remove", address=removed) == 200
        async with engine(config):
            assert await listed(config) == [kept]
