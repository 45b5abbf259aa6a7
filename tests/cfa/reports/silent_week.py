"""A week of a log with three tenants, which is silent for 85 minutes on Tuesday, and the texts of its reports."""

import html
import json
import re

from msgspec import structs

from cfa.reports.generating.compute import compute_report
from cfa.reports.generating.files import write_report
from cfa.reports.model.audience import Audience
from cfa.reports.model.period import Period
from cfa.reports.rendering.layout import one_line_summary
from fivenines.config import parse
from fivenines_core.wire.recorded_times import RecordedTime
from tests.cfa.reports.as_read import render_mail_body
from tests.cfa.reports.report_files import text_of
from tests.cfa.uptime.quiet_weeks import DAY, HOUR, QuietLog

WEEK = Period.parse("2026-W40")
DEAD = (WEEK.start + DAY + 10 * HOUR + 900, WEEK.start + DAY + 11 * HOUR + 2_400)
DEAD_TIMES = "29 Sep 10:15 to 11:40 UTC"
TENANTS = ("elm", "fir", "oak")
BY_MINUTES = {"down_at": "5 %", "uptime_from": ["requests"]}
PUBLIC_REASON = "Our proxy was <down>"

_reports = {}


def downtime_of(name, time=DEAD):
    start, end = time
    notes = {"by": "marker-person", "reason": "marker-reason", "public_reason": PUBLIC_REASON}
    return RecordedTime(id=f"{start} {end}", kind="downtime", service=name, start=start, end=end, at=end, **notes)


def _requests(silences, failing):
    for number, at in enumerate(range(WEEK.start - 2 * DAY, WEEK.end + HOUR, 60)):
        if not any(start <= at < end for start, end in silences):
            tenant = TENANTS[number % len(TENANTS)]
            start, end = failing.get(tenant, (0, 0))
            yield at, tenant, not start <= at < end


async def report_of(*customers_lines, **options):
    """Return the statement of a customer with these lines, or else the weekly report, in which oak is a customer.

    Many tests read the same report, so each is computed only once.
    """
    key = repr((customers_lines, options))
    if key not in _reports:
        _reports[key] = await _compute(customers_lines, **options)
    return _reports[key]


async def _compute(customers_lines, *, terms=None, silences=(DEAD,), failing=None, recorded=(), is_pushed=False):
    sla = {"target": "99.9 %", "every": "week", "credits": {"99.9 %": "10 %", "99 %": "25 %"}} | (terms or {})
    clients = {"log": "/var/log/access.log", "part": "tenant"}
    settings = {
        "services": {"api": {"title": "Orders API", "objective": "99.9 %", "clients": clients}},
        "slas": {"standard": sla},
        "customers": {"oak": {"title": "Oak Ltd", "sla": "standard", "services": customers_lines or ["api/oak"]}},
    }
    config = parse(json.dumps(settings), "fivenines.yaml").cfa
    log = QuietLog(list(_requests(silences, failing or {})), now=WEEK.end + HOUR)
    watched = structs.replace(log.record.watched, followed_until={}) if is_pushed else log.record.watched
    record = structs.replace(log.record, watched=watched, recorded_times=recorded)
    audience = Audience(services=customers_lines, public=bool(customers_lines))
    return await compute_report(config, WEEK, log.ledger, [], log.now, record=record, audience=audience)


def words_of(page):
    """Return the text of some HTML on one line."""
    return " ".join(html.unescape(re.sub(r"(?s)<(style|svg).*?</\1>|<[^>]+>", " ", page)).split())


def texts_of(report, folder, *formats):
    """Return the subject, the mail's bodies, and the files by the end of their names. Each is on one line."""
    text, page = render_mail_body(report, link="")
    texts = {"subject": one_line_summary(report), "mail.txt": text, "mail.html": words_of(page)}
    for path in write_report(report, formats, folder):
        name = path.name.removeprefix(f"fivenines-{report.period}").lstrip("-.")
        texts[name] = words_of(text_of(path)) if name == "html" else text_of(path)
    return {name: " ".join(text.split()) for name, text in texts.items()}
