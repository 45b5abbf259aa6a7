"""A list of customers for the fake alarm engine, with a report in each state."""

from collections.abc import Sequence

import msgspec
from msgspec.structs import replace

from fivenines_core.wire.api_customers import CustomerLine, CustomerList, CustomerRow, SentVersion

START = 1_790_812_800
END = START + 31 * 86_400
ALLOWED_SECONDS = 2_678.4
DOWNTIME_PAGE = "/customers/downtime?customer=acme&service=api/acme"


def line(service: str, seconds: float) -> CustomerLine:
    """Return a line with this much downtime in October 2026, under a target of 99.9 %."""
    has_missed = seconds > ALLOWED_SECONDS
    return CustomerLine(
        service=service,
        uptime=1 - seconds / (END - START),
        uptime_verdict="missed" if has_missed else "met",
        uptime_estimated=False,
        watched_seconds=END - START,
        downtime_seconds=seconds,
        downtime_allowed_seconds=ALLOWED_SECONDS,
        time_left_seconds=ALLOWED_SECONDS - seconds,
        planned_downtime_seconds=0,
        excluded_downtime_seconds=0,
        credit_percent=10 if has_missed else 0,
        credit_is_minimum=False,
        credit_rests_on_estimate=False,
    )


def draft(name: str, seconds: float = 60) -> CustomerRow:
    """Return a customer whose report has not been sent."""
    return CustomerRow(
        name=name,
        title=f"{name.title()} <Inc>",
        sla="standard",
        target=0.999,
        period="2026-10",
        start=START,
        end=END,
        lines=(line(f"api/{name}", seconds),),
        to=(f"it@{name}.example",),
        state="draft",
        page_path=f"/status/for/{name}-7f3k",
    )


def _sent(name: str, **addresses) -> tuple[SentVersion]:
    lines = draft(name).lines
    return (SentVersion(version=1, is_correction=False, released_at=END + 9_000, by="ada", lines=lines, **addresses),)


def customer_list(drafts: int = 1) -> dict:
    """Return the response with four customers in other states, and this many drafts."""
    rows = (
        replace(draft("acme", 3_600), state="changed", sent=_sent("acme", delivered=("it@acme.example",))),
        replace(draft("birch"), state="refused", sent=_sent("birch", refused={"it@birch.example": "550 No such user"})),
        replace(draft("cedar"), state="sent", sent=_sent("cedar", delivered=("it@cedar.example",))),
        replace(draft("dune"), state="no_address", to=()),
        *(draft(f"t{number}") for number in range(drafts)),
    )
    listed = CustomerList(
        period="2026-10",
        time_zone="UTC",
        computed_at=END + 10_000,
        customers=rows,
        drafts={"2026-10": drafts},
        has_mail_server=True,
    )
    return msgspec.to_builtins(listed)


def report(minutes: Sequence[int] = range(60), **columns: object) -> dict:
    """Return acme's report, in which these minutes of the month are down."""
    row = {"seconds": 60, "requests": 600, "failed_requests": 60, "checks_seconds": 0}
    row |= {"excuse": "", "is_counted": True, "downtime_seconds": 60}
    proof = {name: [value] * len(minutes) for name, value in row.items()}
    proof |= {"service": "api/acme", "start": [START + 60 * minute for minute in minutes]}
    return {"time_zone": "Europe/Berlin", "accounting": ["Each minute is up or down."], "proof": [proof | columns]}
