"""Decide whether one alert is muted now, and whether it calls for a page (pure).

An alert is muted while a silence, a maintenance window or another incident that explains it holds back its messages.

The detector says that a failure deserves a page. The review says whether that page is due now. It also calls for a page
if the service still fails after a mute has ended, after a service that it needs has recovered, or after the engine's
state was restored from a backup, and if the failure has got worse.

The review sends nothing: it only counts pages on the alert. ``has_paged`` means that a page was counted, even if
:mod:`cfa.delivery`, which decides who gets what, then sends only an update.

An alert's failures are numbered: ``FIRST_FAILURE`` is 0, and its returns count from 1. ``paged_for`` is the number of
the failure that last paged.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace

from cfa.incidents.alert_status import FIRST_FAILURE, RESTORED, WHOLE_INCIDENT, WORSE, AlertStatus
from cfa.incidents.evidence import GROWN_OUTAGE, Evidence
from cfa.incidents.incident import Incident
from cfa.incidents.mute_reasons import BROADER, NOT_EXPLAINED, has_one_ended, unmute_reason
from cfa.incidents.needs import Needs
from cfa.incidents.page_stages import PageStage, in_order
from cfa.incidents.silence import Mute, active_mutes, ids_covering, ids_covering_affected
from cfa.incidents.worsening import follow_failures
from fivenines_core.model.fault_barrier import FaultBarrier
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.flapping import RETURNED, STAYS_DOWN
from fivenines_core.wire.incident import AffectedService
from fivenines_core.wire.marks import NEVER

MAX_WAIT_FOR_PROBES_SECONDS = 60.0
"""The longest that a page about tables' failed requests waits for the probes to locate the fault.

Only a mild fault takes them this long (:mod:`cfa.dynamodb.probes.affected_tables`).
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Review:
    """The review of one incident's alerts at the time ``at``.

    An alert is passed with ``affected``: the service's own entry among the services that fail in the incident.
    ``affected`` is None if the incident has no such entries, and so has a single alert. ``needs`` has the rules for
    services that depend on others, ``evidence`` gives the latest probe results, and ``faults`` reports exceptions.
    """

    incident: Incident
    at: float
    mutes: Mapping[str, Mute]
    needs: Needs
    evidence: Evidence
    inventory: Inventory
    faults: FaultBarrier

    def reviewed(self, alert: AlertStatus, affected: AffectedService | None) -> AlertStatus:
        """Return the alert with its mutes and its count of pages brought up to date."""
        # An ended alert is reviewed only at the moment at which it ends. Its mutes at that moment decide who is told of
        # the end, so they must not change afterwards.
        has_ended_earlier = alert.phase == "ended" and alert.changed_at != self.at
        if has_ended_earlier:
            return alert
        try:
            alert = self._apply_mutes(alert, affected)
            if alert.is_firing_unmuted:
                alert = self._apply_paging_rules(alert, affected)
        except Exception as error:  # noqa: BLE001 -- the barrier reports it
            self.faults.handle(f"incident {self.incident.id}", error)
            return self._without_rules(alert)
        return alert

    def _without_rules(self, alert: AlertStatus) -> AlertStatus:
        """Return the alert unmuted, and paging if it is due, after its review has raised an exception.

        A needless page is better than a lost one.
        """
        alert = replace(alert, muted_by=(), causes=())
        if alert.is_firing_unmuted and not alert.has_paged:
            return alert.with_page(self.incident.reason, self.at)
        return alert

    # --- Pages ---

    def _apply_paging_rules(self, alert: AlertStatus, affected: AffectedService | None) -> AlertStatus:
        # A cause is a needed service whose page explains this failure. If the alert still fails well after a cause has
        # recovered, ``follow_causes`` drops that cause and counts a new page.
        if alert.causes:
            alert = self.needs.follow_causes(self.incident, alert, affected, self.at)
        elif affected and alert.is_announced:
            alert = self.needs.follow_shared_page(self.incident, alert, self.at)
        alert = self._confirm_restore(alert)
        alert = self._end_acknowledgement_of_earlier_return(alert, affected)

        failure = self._failure_to_page_for(affected)
        if failure is not None and failure != alert.paged_for:
            stage = self._holding_stage(alert, affected)
            if stage in (PageStage.AWAITED_CAUSE, PageStage.AWAITED_PROBES):
                return alert
            if stage is PageStage.ACKNOWLEDGED_RETURN:
                alert = replace(alert, paged_for=failure)
            else:
                reason = self.incident.reason if failure == FIRST_FAILURE else STAYS_DOWN
                alert = alert.with_page(reason, self.at, failure)

        if alert.is_announced:
            # A further check that is down at all its addresses makes the alert worse, which may page again.
            failures = self.evidence.total_failures(self.incident, alert.service)
            alert = follow_failures(alert, failures, self.incident.returns_of(affected), self.at)
            grown = next((failure for failure in failures if failure.check == GROWN_OUTAGE), None)
            if grown and affected:
                # From here on, a cause must explain the outage, and not the single failures out of which it has grown.
                affected = replace(affected, since=grown.since, failures=affected.attempts)
                alert = self._page_in_place_of_causes(alert)

        # With a cause on the alert, delivery can send an update in place of a page. Causes are looked for at the moment
        # of the page, and while a return has yet to page. Any later is too late, because a page cannot be taken back.
        pages_now = alert.has_paged and alert.changed_at == self.at
        has_returned_without_page = alert.returns > 0 and not alert.has_paged
        if pages_now or has_returned_without_page:
            alert = self.needs.with_causes(self.incident, alert, affected, self.at)
        return alert

    def _page_in_place_of_causes(self, alert: AlertStatus) -> AlertStatus:
        """Drop the causes of an alert that has just got worse, and call for the page that they have held back."""
        if not alert.causes or alert.worse_at != self.at:
            return alert
        alert = replace(alert, causes=())
        has_just_paged = alert.changed_at == self.at
        return alert if has_just_paged else alert.with_page(WORSE, self.at)

    def _holding_stage(self, alert: AlertStatus, affected: AffectedService | None) -> PageStage | None:
        """Return the first stage that holds back a page which is due, if there is one."""
        rules: dict[PageStage, Callable[[], bool]] = {
            PageStage.AWAITED_CAUSE: lambda: self.needs.awaits_cause(self.incident, alert, affected, self.at),
            PageStage.AWAITED_PROBES: self._awaits_probes,
            PageStage.ACKNOWLEDGED_RETURN: lambda: self._is_acknowledged_return(alert, affected),
        }
        return next((stage for stage, applies in in_order(rules) if applies()), None)

    def _awaits_probes(self) -> bool:
        """Return whether the page of failing tables should wait, because probes are about to name the culprit."""
        incident = self.incident
        if not incident.is_about_counted_failures or incident.paged_at is None:
            return False
        if self.at >= incident.paged_at + MAX_WAIT_FOR_PROBES_SECONDS:
            return False
        # If the tables have just recovered, waiting any longer would let their incident end without a page.
        if not self.evidence.is_failing(incident, WHOLE_INCIDENT, NEVER):
            return False
        return self.evidence.probes_may_locate(incident)

    def _is_acknowledged_return(self, alert: AlertStatus, affected: AffectedService | None) -> bool:
        """Return whether somebody has acknowledged the alert during its latest return. They know that it may last."""
        returns = self.incident.returns_of(affected)
        return returns is not None and alert.acknowledged_at is not None and alert.acknowledged_at >= returns.since

    def _end_acknowledgement_of_earlier_return(
        self, alert: AlertStatus, affected: AffectedService | None
    ) -> AlertStatus:
        """Drop an acknowledgement from before the latest return, and announce that return.

        Whoever acknowledged the alert may think that the failure is over.
        """
        if not alert.returns or not alert.is_acknowledged or self._is_acknowledged_return(alert, affected):
            return alert
        return replace(alert.with_change(RETURNED), acknowledged_at=None, acknowledged_by=None)

    def _failure_to_page_for(self, affected: AffectedService | None) -> int | None:
        """Return the failure that the detector wants a page for: ``FIRST_FAILURE``, a return's number, or None."""
        if self.incident.paged_at is None:  # the detector has not asked for any page
            return None
        # ``was_due`` is false until the service has been down for its own ``page_after``.
        if affected and not affected.was_due:
            return None
        returns = self.incident.returns_of(affected)
        if returns is None:
            return FIRST_FAILURE
        # A return pages only if the service stays down. ``lasting`` is the number of the latest return in which it
        # did, or 0 if there is none.
        return returns.lasting or None

    def _confirm_restore(self, alert: AlertStatus) -> AlertStatus:
        """Announce an alert that was restored from a backup again, once a new probe has failed.

        Since the backup was taken, the outage may have ended and another begun. An acknowledgement from the backup does
        not cover a new outage, so an acknowledged page is repeated. Any other alert gets an update.
        """
        if alert.restored_at is None:
            return alert
        has_failed_since_restore = self.evidence.is_failing(self.incident, alert.service, alert.restored_at)
        if not has_failed_since_restore:
            return alert
        alert = replace(alert, restored_at=None)
        if alert.is_acknowledged and self.incident.severity == "page":
            return alert.with_page(RESTORED, self.at)
        return alert.with_change(RESTORED)

    # --- Mutes ---

    def _apply_mutes(self, alert: AlertStatus, affected: AffectedService | None) -> AlertStatus:
        # All of them are recorded, since the reason for a later page depends on which one has ended.
        ids_by_stage = {
            PageStage.OWN_MUTE: self._own_mutes(affected),
            PageStage.EXPLAINING_INCIDENT: self._explaining_incidents(alert, affected),
            PageStage.WINDOW_OF_NEEDED: self._covering_windows_of_needed(alert, affected),
        }
        muted_by = {each for ids in ids_by_stage.values() for each in ids}
        if muted_by:
            return replace(alert, muted_by=tuple(sorted(muted_by)), unmuted_at=None)
        if alert.muted_by and alert.phase != "ended":
            return self._unmute(alert, affected)
        return alert

    def _own_mutes(self, affected: AffectedService | None) -> list[str]:
        """Return the silences and windows that cover an alert."""
        incident = self.incident
        mutes = active_mutes(self.mutes, self.at)
        # ``expand_scope`` adds the enclosing scopes, so that a mute for a zone also covers an address in that zone.
        if affected:
            return ids_covering_affected(mutes, affected, incident.severity, self.evidence.expand_scope)
        return ids_covering(mutes, incident.scope, incident.severity, incident.operations, self.evidence.expand_scope)

    def _explaining_incidents(self, alert: AlertStatus, affected: AffectedService | None) -> list[str]:
        """Return the other incidents that explain an incident which has a single alert."""
        # An explanation that turns up after the page does not take it back.
        if affected or alert.has_paged:
            return []
        return list(self.evidence.explaining_ids(self.incident, self.at))

    def _windows_of_needed(self, alert: AlertStatus) -> list[tuple[Mute, str]]:
        """Return a pair of window and service name for each needed service that is under maintenance now."""
        if self.incident.severity != "page":
            return []
        return self.needs.windows_of_needed(self.incident.service_of(alert), self.mutes, self.at)

    def _covering_windows_of_needed(self, alert: AlertStatus, affected: AffectedService | None) -> list[str]:
        """Return the ids of the needed services' windows whose maintenance explains the failure, or may yet do so."""
        ids = []
        for window, needed in self._windows_of_needed(alert):
            # ``is_covered`` compares the time of this failure with the times at which the needed service failed.
            follower = self.needs.as_follower(self.incident, alert, affected, self.at)
            needed_results = self.needs.results_of(needed)
            if follower.is_covered(window, needed_results, self.at):
                ids.append(window.id)
        return ids

    def _unmute(self, alert: AlertStatus, affected: AffectedService | None) -> AlertStatus:
        """Return the new status of an alert that its mutes no longer cover.

        The alert pages if it still fails and nobody has acknowledged the failure.
        """
        service = self.incident.service_of(alert)
        reason = unmute_reason(alert.muted_by, self.mutes, self.at, {service, *self.inventory.dependencies_of(service)})
        unmuted_at = alert.unmuted_at or self.at
        # The service may have recovered just as the mute ended, so the alert stays muted until a later probe fails.
        # If two tenants were muted and one's mute has ended, that result also takes the other one out of the page.
        # There is no such wait if no mute has ended, and the failure has only spread beyond them (``BROADER``).
        has_only_spread = reason == BROADER and not has_one_ended(alert.muted_by, self.mutes, self.at)
        if not has_only_spread and not self.evidence.is_failing(self.incident, alert.service, unmuted_at):
            return replace(alert, unmuted_at=unmuted_at)
        # When a database's maintenance overruns, its page must come first, so that it can stand for the shop's.
        if self.needs.awaits_unmuted_cause(self.incident, alert, unmuted_at, self.at):
            return replace(alert, unmuted_at=unmuted_at)

        # If a needed service's window muted the alert and is still active, the failure must be the service's own.
        if any(window.id in alert.muted_by for window, _ in self._windows_of_needed(alert)):
            reason = NOT_EXPLAINED

        alert = replace(alert, muted_by=(), unmuted_at=None)
        failure = self._failure_to_page_for(affected)
        if failure is None:
            return alert
        # Whoever acknowledged this failure has it in hand, unless it has since spread beyond what they silenced.
        knows_failure = alert.paged_for == failure or self._is_acknowledged_return(alert, affected)
        is_taken = alert.is_acknowledged and knows_failure and reason != BROADER
        if is_taken:
            return alert
        return replace(alert.with_page(reason, self.at, failure), released_at=unmuted_at)
