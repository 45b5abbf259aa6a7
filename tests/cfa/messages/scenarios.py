"""One notification of every kind, each made by the real detectors and planner."""

from collections.abc import Iterator
from functools import cache

from cfa.config import CfaConfig
from cfa.config.fire_drill import FireDrill
from cfa.delivery.fire_drills import rules as fire_drill
from cfa.delivery.planning.planner import Planner
from cfa.detectors.rules import failing_destinations, tasks
from cfa.engine.evaluator import Evaluator
from cfa.incidents.notification import DeliveryBacklog, DrillDelivery, Notification
from cfa.messages.message import MessageContext
from fivenines_core.wire.canary_report import UnusableCheck
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import DURABILITY_GAUGES, FeedEntry, Reading, ScrapeState, Series, Unobserved
from tests.cfa import world
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.detectors.fleet.story import FleetStory
from tests.cfa.detectors.jobs.story import DAY, HOUR, NIGHTLY, JobStory
from tests.cfa.world import START, ZONES, World

CONSOLE = "https://mon.example"
SHOP = {
    "checks": [{"post": "https://shop.example/orders"}, "https://shop.example/health"],
    "runbook": "https://wiki.example/shop",
    "owner": "Payments team",
    "page_after": "30s",
    "objective": "99.9 %",
}
READ_ONLY = {"asked": "POST https://shop.example/orders", "attributes": {"body": "database is read-only"}}
REFUSED = {"reason": "connect_refused", "status": None, "detail": "[Errno 111] Connection refused"}

Scenarios = Iterator[tuple[str, Notification, MessageContext]]


@cache
def notifications() -> dict[str, tuple[Notification, MessageContext]]:
    """Return each kind of notification by name, with the context in which to compose it."""
    sources = (
        one_service,
        several_services,
        other_endings,
        jobs,
        the_store,
        counters,
        warnings,
        the_monitor_itself,
        locations,
    )
    return {name: (notification, context) for source in sources for name, notification, context in source()}


def latest(story: Story, name: str, notify: str) -> tuple[str, Notification, MessageContext]:
    """Return a story's latest notification of a kind."""
    notification = [sent for sent in story.sent if sent.notify == notify][-1]
    return name, notification, MessageContext(CONSOLE, story.config.cfa.inventory)


def one_service() -> Scenarios:
    story = Story({"shop": SHOP | {"remind": "1m"}}, locations=ZONES)
    story.failure_of = lambda _: READ_ONLY
    story.run(5)
    story.run(40, lambda probe: probe.check == "shop-orders")
    yield latest(story, "page", "trigger")
    story.run(60, lambda probe: probe.check == "shop-orders")
    yield latest(story, "reminder", "update")
    story.act("acknowledge", story.sent[0].incident.id)
    yield latest(story, "acknowledged", "update")
    story.run(15)
    yield latest(story, "resolved", "resolve")

    story = Story({"shop": {"title": "Webshop München"}}, time_zone="Europe/Berlin")
    story.failure_of = lambda _: REFUSED
    story.run(6, down("shop"))
    yield latest(story, "page with title and time zone", "trigger")

    story = Story({"search": {"page_after": "5s"}})
    story.failure_of = lambda _: {"status": 503}
    story.run(40, lambda probe: probe.second % 3 == 0)
    yield latest(story, "partial failure", "trigger")

    story = Story({"api": {}, "shop": {}}, locations=ZONES)
    story.failure_of = lambda _: {"reason": "connect_timeout", "status": None}
    story.run(40, lambda probe: probe.location == "az1")
    yield latest(story, "one location", "ticket")
    story.run(15)
    yield latest(story, "ticket resolved", "ticket")


def several_services() -> Scenarios:
    story = Story(
        {"db": {"runbook": "https://wiki.example/db"}, "shop": {"needs": "db"}, "api": {"needs": "db"}}, locations=ZONES
    )
    story.failure_of = lambda probe: REFUSED | {"asked": "TCP db.example:5432"} if probe.service == "db" else {}
    story.run(70, down("db", "shop", "api"))
    yield latest(story, "common cause", "trigger")
    story.run(15, down("api"))
    yield latest(story, "partly recovered", "update")
    story.run(15)
    yield latest(story, "several resolved", "resolve")

    story = Story({f"service-{number:02}": {} for number in range(14)})
    story.address_of, story.failure_of = lambda _: "10.0.0.10", lambda _: REFUSED
    story.run(5, lambda _: True)
    yield latest(story, "many services", "trigger")


def other_endings() -> Scenarios:
    story = Story({"shop": {}})
    story.run(20, down("shop"))
    story.act("resolve", story.sent[0].incident.id)
    yield latest(story, "closed by hand", "resolve")

    story = Story({"shop": {}})
    story.run(5)
    story.second = 600
    for second in range(5, 130):
        story.deliver("az1", story.readings(second, "az1", lambda probe: probe.second < 100))
    story.run(5)
    yield latest(story, "learned late", "ticket")


def notified(entries, config: CfaConfig | None = None) -> list[Notification]:
    """Return what the evaluator and the planner send for a feed."""
    evaluator, planner = Evaluator(config or CfaConfig()), Planner(("log",), "local")
    return [sent for entry in entries for event in evaluator.step(entry) for sent in planner.plan(event)]


def jobs() -> Scenarios:
    story = JobStory({"backup": {"heartbeat": NIGHTLY, "runbook": "https://wiki.example/backup"}})
    story.wait(10 * HOUR + 300)
    story.ping()
    story.wait(DAY + HOUR - 300)
    yield latest(story, "job missed", "trigger")
    story.wait(1500)
    story.ping()
    yield latest(story, "job resolved", "resolve")
    story.wait(23 * HOUR)
    story.ping("fail", exit_status=2, output="dumping orders " * 10 + "pg_dump: error: No space left on device")
    yield latest(story, "job failed", "trigger")

    story = JobStory({"backup": {"heartbeat": NIGHTLY}})
    story.wait(11 * HOUR)
    yield latest(story, "job never pinged", "trigger")
    story.ping()
    story.wait(23 * HOUR)
    story.ping("start")
    story.wait(HOUR)
    yield latest(story, "job unfinished", "trigger")


def the_store() -> Scenarios:
    context, region = MessageContext(CONSOLE), World()
    world.power_off(region, 5, 8, "az1")
    sent = notified(region.run(45))
    yield "store: zone down", sent[0], context
    yield "store: resolved", sent[-1], context
    for name, fault, place in (("certificate", world.tls_expired, "fips"), ("wrong data", world.wrong_answers, "4")):
        region = World()
        fault(region, 3, 10, place)
        yield f"store: {name}", next(sent for sent in notified(region.run(10)) if sent.notify == "trigger"), context


def entries_of(seconds: int, source: Source, content) -> Iterator[FeedEntry]:
    """Yield an entry for each second, with the fields that ``content`` returns for its time."""
    host = "az1-canary-1" if source is Source.CANARY else "az1-server-1"
    for second in range(seconds):
        at = START + second
        yield FeedEntry(cursor=second + 1, received_at=at + 1, host=host, zone="az1", source=source, **content(at))


def counters() -> Scenarios:
    context = MessageContext(CONSOLE)
    route = Series(
        source=Source.SERVER, host="az1-server-1", zone="az1", operation=OperationClass.CHECK, resource="shop/checkout"
    )

    def failing(at: float) -> dict:
        return {
            "readings": (Reading(series=route, at=int(at), counts={Outcome.SUCCESS: 30, Outcome.SERVER_FAULT: 10}),)
        }

    def slow(at: float) -> dict:
        latency = (0, 0, 10, *[0] * 8, 30, 0)
        return {"readings": (Reading(series=route, at=int(at), counts={Outcome.SUCCESS: 40}, latency=latency),)}

    yield "counters", notified(entries_of(60, Source.SERVER, failing))[-1], context
    config = CfaConfig.model_validate({"objectives": {"slow": {"shop": {"limit_ms": 500}}}})
    yield "slow", notified(entries_of(60, Source.SERVER, slow), config)[-1], context


def warnings() -> Scenarios:
    context = MessageContext(CONSOLE)

    def warning(reason: str, detail: str, **columns):
        columns |= {"connection": Connection.FRESH}
        series = Series(source=Source.CANARY, host="az1-canary-1", zone="az1", **columns)

        def content(at: float) -> dict:
            result = Observation(at=at, outcome=Outcome.SUCCESS, reason=reason, detail=detail, **columns)
            return {"readings": (Reading(series=series, at=int(at), counts={Outcome.SUCCESS: 1}, failures=(result,)),)}

        return notified(entries_of(20, Source.CANARY, content))[0]

    check = {"operation": OperationClass.CHECK, "resource": "shop", "check": "shop-tls"}
    yield "certificate", warning("certificate_expires_soon", "ends at 2025-11-27 09:00 UTC", **check), context
    table = {"operation": OperationClass.STRONG_READ, "resource": "carts/canary", "check": "carts"}
    yield "stale replica", warning("replica_stale", "us-west-2", **table), context

    def stalled(at: float) -> dict:
        gauges = dict(zip(DURABILITY_GAUGES, (600 + at - START, 0.6), strict=True))
        return {"targets": (ScrapeState(target="az1-node-2", zone="az1", role="node", up=True, at=at, gauges=gauges),)}

    yield "archive stalled", notified(entries_of(20, Source.SERVER, stalled))[0], context


def the_monitor_itself() -> Scenarios:
    context, plan = MessageContext(CONSOLE), Planner(("log",), "local").plan
    region = World()
    world.canaries_down(region, 2, 30)
    yield "no canaries", notified(region.run(22))[0], context

    def rejected(at: float) -> dict:
        return {
            "unobserved": (
                Unobserved(
                    at=int(at),
                    check="carts",
                    connection=Connection.FRESH,
                    operation=OperationClass.WRITE,
                    reason="key_expired",
                    count=4,
                ),
            )
        }

    yield "canaries rejected", notified(entries_of(15, Source.CANARY, rejected))[0], context

    backlog = DeliveryBacklog(waits_since=START - 75, error="HTTP 403: invalid_token")
    yield (
        "destination broken",
        plan(failing_destinations.evaluate({"slack": backlog}, ["slack"], {}, [], START)[-1])[0],
        context,
    )
    task = tasks.TaskStatus(name="weekly report", began_at=START).with_failure("OSError: disk full", START)
    yield "task failed", plan(tasks.evaluate({task.name: task}, [], START)[-1])[0], context
    test = fire_drill.start_drill({"region": "local"}, "ada", START)[-1]
    yield "test page", plan(test)[0], context
    yield "test page ended", plan(fire_drill.end_drill_if_due(FireDrill(), test.incident, [], START + 3600))[0], context
    late = [DrillDelivery(destination="mail", delivered_at=None, error="SMTP 451 try again later")]
    yield (
        "test page late",
        plan(fire_drill.update_late_tickets(FireDrill(), test.incident, late, [], START + 90)[-1])[0],
        context,
    )


def locations() -> Scenarios:
    def after(seconds: int, name: str, *hosts: str, **fault):
        story.set(*hosts, **fault)
        story.run(seconds, step=10)
        return latest(story, name, "ticket")

    services = {"shop": {"every": "1m"}, "blog": {"every": "1m"}}
    story = FleetStory(services, joined=("az1", "az2"), only={"blog": ("az2",)})
    story.run(10)
    yield after(80, "location silent", "az2", is_running=False)
    yield after(40, "location back", "az2", is_running=True)
    yield after(80, "location outdated", "az1", digest="old")
    yield after(80, "location's file differs", "az3", digest="old")
    yield after(110, "location's clock", "az1", clock_offset=-95.0)
    yield after(80, "location untrusted", "az3", faults=("loop_lag",))
    secret = UnusableCheck(check="blog", reason="secret_missing", detail="the variable BLOG_TOKEN is not set")
    yield after(80, "check unusable", "az2", unusable=(secret,))

    story = FleetStory(services, only={"blog": ("far",)})
    yield after(80, "check without a location")
    story.reload(locations=(*ZONES, "near"))
    yield after(620, "location never reported")
    story.reload(locations=ZONES)
    yield after(10, "location removed")
