"""The ``journey`` check: several HTTP requests in order, as one customer would make them (shell)."""

import asyncio
import contextlib
import uuid
from time import monotonic
from typing import Any, Literal, NamedTuple, Self

from pydantic import Field, model_validator

from canary.client.probe import HostTools, Probe
from canary.client.trace import Trace
from canary.config.checks import AddressedCheck
from canary.kinds.kind import Kind
from canary.web.exchange import Requester, keep_earliest_expiry, prepare_request
from canary.web.expectations import Mismatch
from canary.web.request import ClientSettings
from canary.web.session import Session
from canary.web.statuses import accepted_codes
from canary.web.step import MAX_STEPS, UUID, ShortStep, Step, WrittenStep, check_placeholders, home_urls
from canary.web.templates import PLACEHOLDER
from fivenines_core.model.formatting import plural
from fivenines_core.model.http_urls import MAX_SUMMARY_CHARS, parse_target
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.plain_text import shorten
from fivenines_core.model.requests import short_request
from fivenines_core.wire.attributes import STEPS, fitting
from fivenines_core.wire.steps import TimedStep, encode_steps

MAX_CLEANUP_SECONDS = 5.0
"""After the deadline, the ``always`` steps get the check's timeout once more, but at most this long.

A journey that is cancelled gets this long to clean up too, so it may delay the canary's shutdown by as much.
"""


class JourneyCheck(ClientSettings, AddressedCheck, Kind):
    """A check that sends several HTTP requests in order, with shared cookies and one timeout."""

    keys = ("steps",)

    kind: Literal["journey"]
    steps: tuple[WrittenStep, ...] = Field(
        min_length=1, max_length=MAX_STEPS, description="The requests, in order. See docs/reference/checks/journeys.md."
    )

    @classmethod
    def expand(cls, written: dict[str, Any]) -> dict[str, Any]:
        """Refuse the settings that only a step has."""
        step_keys = {field.alias or name for name, field in ShortStep.model_fields.items()} - cls.model_fields.keys()
        if key := next((key for key in written if key in step_keys), None):
            raise ValueError(f"{key} is a setting of one step; move it into an entry of steps")
        return written

    @model_validator(mode="after")
    def _check_steps(self) -> Self:
        check_placeholders(self.resolved_steps())
        return self

    def resolved_steps(self) -> list[Step]:
        """Return the steps with the journey's settings, and with whole URLs in place of paths.

        A URL that begins with a placeholder stays as it is, because it is known only when the journey runs. Such a step
        is taken to be on the previous step's site: its ``home_url`` is that step's URL. Any other step's is its own.
        """
        for_other_sites = self.model_copy(update={"server_name": None})
        resolved = []
        for step, home_url in zip(self.steps, home_urls(self.steps), strict=True):
            journey = self if self.is_first_site(home_url) else for_other_sites
            url = step.url if PLACEHOLDER.match(step.url) else home_url
            resolved.append(step.within(journey, url))
        return resolved

    def is_first_site(self, url: str) -> bool:
        """Return True if the URL has the first step's origin, to which ``addresses`` and ``server_name`` apply."""
        return parse_target(url).origin == parse_target(self.steps[0].url).origin

    @property
    def may_write(self) -> bool:
        """True: even a journey that only reads opens sessions, and costs several requests."""
        return True

    @property
    def host_and_port(self) -> tuple[str, int]:
        """The host name and port of the first step."""
        return self.steps[0].host_and_port

    @property
    def request_summary(self) -> str:
        """The journey's name."""
        return f"journey {self.name}"

    @property
    def target(self) -> str:
        """The number of steps, and the first URL without secrets."""
        steps = plural(len(self.steps), "step")
        return f"{steps} from {without_secrets(self.steps[0].url)}"

    def prepare(self) -> None:
        """Load the files of the logins and of TLS."""
        for step in self.resolved_steps():
            prepare_request(step)

    async def attempt(self, probe: Probe) -> Trace:
        """Run the steps."""
        return await probe.tools.resource(id(self), lambda: _Journey(self, probe.tools)).run(probe)


class _PreparedStep(NamedTuple):
    """A step that is ready to run. ``label`` names it in the list of step times, and ``summary`` in a failure."""

    settings: Step
    requester: Requester
    placeholders: set[str]
    label: str
    summary: str


class _Journey:
    """Runs one journey on one canary host."""

    def __init__(self, check: JourneyCheck, tools: HostTools) -> None:
        self._check = check  # kept alive, since its id is this object's key
        self._steps: list[_PreparedStep] = []
        for number, (step, home_url) in enumerate(zip(check.resolved_steps(), home_urls(check.steps), strict=True), 1):
            addresses = check.addresses if check.is_first_site(home_url) else ()
            requester = Requester(tools, check.name, step, home_url=home_url, addresses=addresses)
            label = step.name or short_request(step.request_summary)
            summary = shorten(f"step {step.name or number}, {step.request_summary}", MAX_SUMMARY_CHARS)
            self._steps.append(_PreparedStep(step, requester, step.placeholders(), label, summary))

    async def run(self, probe: Probe) -> Trace:
        """Return the trace of the first step that failed, or else of the last, with the times of all.

        If it is cancelled, it cleans up first.
        """
        session, began = Session(values={UUID: str(uuid.uuid4())}), monotonic()
        cleanup_seconds = min(max(0.0, probe.deadline - began), MAX_CLEANUP_SECONDS)
        traces: list[Trace] = []
        timed: list[TimedStep] = []
        failure: Trace | None = None
        for index, step in enumerate(self._steps):
            if failure is not None and not (step.settings.always and self._can_run(step, session)):
                timed.append(TimedStep(step.label, "skipped"))
                continue
            started, deadline = monotonic(), probe.deadline
            if step.settings.always:
                # A cleanup step may run past the deadline. The extra time is divided among those that remain, so that
                # one that hangs leaves time for the others.
                remaining = sum(later.settings.always for later in self._steps[index:])
                extra_from = max(started, deadline)
                extra_until = deadline + cleanup_seconds
                deadline = extra_from + (extra_until - extra_from) / remaining
            sending = asyncio.create_task(self._run_step(step, probe, session, deadline))
            try:
                # The step outlives a cancellation, because the cleanup may need values from its response.
                trace = await asyncio.shield(sending)
            except asyncio.CancelledError:
                await self._clean_up(sending, index, probe, session)
                raise
            # The extra time is only for cleaning up. A journey that needs it has still timed out.
            if failure is None and trace.verdict is None and trace.ended > probe.deadline:
                trace.fail("deadline")
            if failure is None and trace.verdict is not None:
                failure, trace.failed_step = trace, step.summary
            traces.append(trace)
            timed.append(TimedStep(step.label, "failed" if trace.verdict else "ok", (trace.ended - started) * 1000))
        return _combine(failure or traces[-1], traces, timed)

    async def _clean_up(self, sending: asyncio.Task[Trace], index: int, probe: Probe, session: Session) -> None:
        """Let the step in flight and the later ``always`` steps share ``MAX_CLEANUP_SECONDS``.

        ``sending`` runs the step in flight, which is the one at ``index``. It may be creating something, and only its
        response says what is to be removed.
        """
        ends = monotonic() + MAX_CLEANUP_SECONDS
        cleanups = [step for step in self._steps[index + 1 :] if step.settings.always]
        is_worth_finishing = cleanups or self._steps[index].settings.always
        await _finish_within(sending, MAX_CLEANUP_SECONDS / (1 + len(cleanups)) if is_worth_finishing else 0.0)
        for number, step in enumerate(cleanups):
            if self._can_run(step, session):
                seconds = (ends - monotonic()) / (len(cleanups) - number)
                await _finish_within(asyncio.create_task(self._run_step(step, probe, session, ends)), seconds)

    def close(self) -> None:
        """Do nothing: a journey keeps no connections."""

    @staticmethod
    def _can_run(step: _PreparedStep, session: Session) -> bool:
        """Return False if the step needs a value that was never kept: then there is nothing to clean up."""
        return step.placeholders <= session.values.keys()

    @staticmethod
    async def _run_step(step: _PreparedStep, probe: Probe, session: Session, deadline: float) -> Trace:
        """Send the request and keep its values, even from a wrong body: a cleanup may need them."""
        settings, trace = step.settings, await step.requester.exchange(probe, session, deadline)
        # If the request for an OAuth2 token failed, the trace has that response's status, and no address.
        is_own_response = trace.address is not None
        if not (is_own_response and trace.status in accepted_codes(settings.expect_status)):
            return trace
        cookies, mismatches = dict(session.cookies.pairs()), []
        for name, source in settings.keep.items():
            try:
                session.keep(name, await step.requester.extract(name, source, trace, cookies, deadline))
            except Mismatch as mismatch:
                mismatches.append(mismatch)
        if mismatches and trace.verdict is None:
            step.requester.record(trace, mismatches[0], session.secrets())
        return trace


async def _finish_within(sending: asyncio.Task[Trace], seconds: float) -> None:
    """Wait for a step whose outcome no longer counts, and cancel it if it takes longer than ``seconds``."""
    with contextlib.suppress(Exception):
        await asyncio.wait_for(sending, seconds)


def _combine(result: Trace, traces: list[Trace], timed: list[TimedStep]) -> Trace:
    """Turn ``result``, the trace of the failed or the last step, into the trace of the whole journey.

    It gets the address of the first step. If the journey succeeded, it also gets the first step's times for connecting,
    and all the remaining time counts as the response time.
    """
    first = traces[0]
    result.address, result.ended, result.steps = first.address, traces[-1].ended, tuple(timed)
    result.attributes = fitting({STEPS: encode_steps(timed)} | (result.attributes or {}))
    if result.verdict is None:
        result.final_url = None
        result.dns_ms, result.tcp_ms, result.tls_ms = first.dns_ms, first.tcp_ms, first.tls_ms
        connecting_ms = sum(filter(None, (first.dns_ms, first.tcp_ms, first.tls_ms)))
        result.http_ms = sum(step.ms for step in timed) - connecting_ms
    for trace in traces:
        keep_earliest_expiry(result, trace)
    return result
