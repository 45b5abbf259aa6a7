"""Describe incidents in which no request fails yet: certificates, stale replicas and a stalled archive (pure)."""

from zoneinfo import ZoneInfo

from cfa.messages.description import Description, Situation
from cfa.messages.message import Fact
from cfa.messages.store import place_of, services_in
from cfa.phrases.names import some_of
from fivenines_core.model.reasons import REASONS
from fivenines_core.model.resources import STORE
from fivenines_core.wire.certificate_end import parse_end

MAX_LISTED = 5


def describe_certificates(situation: Situation) -> Description:
    """Describe certificates that expire soon. Each example names a check and the certificate's end."""
    incident, reason = situation.incident, REASONS["certificate_expires_soon"]
    name = situation.names(incident.blast_radius.resources)
    return Description(
        topic=f"certificate of {name}",
        named=name,
        problem=_expiry(situation) or reason.phrase,
        lead=f"Still valid, so requests succeed. First seen at {situation.time(incident.first_failure_at)}.",
        services=incident.blast_radius.resources,
        facts=tuple(Fact(f"Check {e.check}", e.detail) for e in incident.examples[:MAX_LISTED] if e.detail),
        steps=(f"{reason.step}, and reload the servers",),
        recovery="no more warnings",
    )


def _expiry(situation: Situation) -> str:
    """Say on which day the first certificate expires, in the reader's time zone; nothing if no example tells."""
    ends = {end for example in situation.incident.examples if (end := parse_end(example.detail or ""))}
    if not ends:
        return ""
    first = min(ends).astimezone(ZoneInfo(situation.inventory.time_zone))
    which = "first certificate" if len(ends) > 1 else "certificate"
    return f"{which} expires on {first.day} {first:%b %Y}"


def describe_replicas(situation: Situation) -> Description:
    """Describe global tables that miss another region's writes. Each example names a table and those regions."""
    incident, services = situation.incident, services_in(situation.incident)
    sources = some_of(sorted({example.detail or "" for example in incident.examples} - {""}) or ["another region"])
    return Description(
        topic=f"replication to {situation.names(services)}",
        named=situation.names(services),
        problem=f"no recent writes from {sources}",
        lead=f"Stale {situation.since}. Requests here succeed, but may read old data.",
        services=services,
        steps=(REASONS["replica_stale"].step,),
    )


def describe_archive(situation: Situation) -> Description:
    """Describe storage nodes whose write-ahead log is not archived. The servers' detail says how full the log is."""
    incident, where = situation.incident, place_of(situation.incident.scope).where
    return Description(
        topic=f"log archiving {where}",
        named=STORE,
        problem=f"the write-ahead log is not archived {where}",
        lead=f"Stalled {situation.since}. Recent writes have no backup.",
        facts=(Fact("Log space", incident.servers.detail),) if incident.servers.detail else (),
        steps=("check the archive's storage, credentials and network", "check the nodes' free disk space"),
    )
