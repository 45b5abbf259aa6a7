"""Name each problem of fivenines itself, with its consequence and its remedy (pure)."""

from typing import NamedTuple

from fivenines_core.wire.internal_problems import InternalProblemKind


class InternalProblemWording(NamedTuple):
    """The fixed parts of the message about one kind of internal problem.

    For ``DISK_NEARLY_FULL``, ``describe_internal_problem`` makes this of them:

        title:       the disk of fivenines is nearly full
        first line:  Ongoing since <time>. Nothing is lost yet.       (``consequence``)
        next step:   delete other files on that disk, or enlarge it   (``remedy``)

    ``topic`` names what is affected, and ``recovery`` is the wording for the problem's end.
    """

    topic: str
    title: str
    consequence: str
    remedy: str
    recovery: str = "working again"


INTERNAL_PROBLEM_WORDING = {
    InternalProblemKind.CANNOT_STORE: InternalProblemWording(
        "storage of fivenines",
        "fivenines cannot write to its disk",
        "It works from memory, so a restart now may lose data.",
        "free some space, or repair the disk; fivenines then catches up",
    ),
    InternalProblemKind.DISK_NEARLY_FULL: InternalProblemWording(
        "disk of fivenines",
        "the disk of fivenines is nearly full",
        "Nothing is lost yet.",
        "delete other files on that disk, or enlarge it",
        "enough space again",
    ),
    InternalProblemKind.OUT_OF_FILES: InternalProblemWording(
        "probing by fivenines",
        "fivenines has run out of open files",
        "Some probes cannot be sent. An outage could go unnoticed.",
        "raise the limit (ulimit -n, or LimitNOFILE in systemd), and restart fivenines",
    ),
    InternalProblemKind.OVERLOADED: InternalProblemWording(
        "load of a canary",
        "a canary of fivenines is short of CPU",
        "Some checks get no result. An outage could go unnoticed.",
        "give its machine more CPU, or probe less often",
        "keeping up again",
    ),
    InternalProblemKind.NAME_SERVERS_SILENT: InternalProblemWording(
        "name servers of fivenines",
        "the name servers of fivenines do not answer",
        "Checks and notifications use the last known addresses. Hosts without one cannot be reached.",
        "check the name servers in that machine's /etc/resolv.conf, and the network that leads to them",
        "answering again",
    ),
    InternalProblemKind.DISCOVERY_FAILED: InternalProblemWording(
        "discovery by fivenines",
        "fivenines cannot discover the hosts in Kubernetes",
        "The hosts that it knows are still watched. New ones are not.",
        "remove the cause; `fivenines config check --ask` tries it",
    ),
    InternalProblemKind.HOSTS_NOT_WATCHED: InternalProblemWording(
        "hosts in Kubernetes",
        "some hosts in Kubernetes are not watched as their objects say",
        "Their outages could go unnoticed.",
        "repair them, or set fivenines/path, fivenines/status or fivenines/ignore; `fivenines config check --ask` lists them",
        "all watched again",
    ),
    InternalProblemKind.BACKUP_FAILED: InternalProblemWording(
        "backup of fivenines",
        "the backup of fivenines failed",
        "Monitoring goes on, but recent data has no copy.",
        "check the backup's destination, its free space and its credentials",
    ),
    InternalProblemKind.EVALUATION_FAILED: InternalProblemWording(
        "evaluation by fivenines",
        "fivenines cannot evaluate some results",
        "An outage could go unnoticed.",
        "check your services by hand, and report the error in the log of fivenines",
    ),
    InternalProblemKind.ENGINE_NAME_TAKEN: InternalProblemWording(
        "pair of alarm engines",
        "both alarm engines have the same name",
        "Only one of them notifies, but their metrics and heartbeats look alike.",
        "change cfa.pair.name on one of them, and restart it",
        "named differently",
    ),
    InternalProblemKind.COMPONENT_FAILED: InternalProblemWording(
        "component of fivenines",
        "a component of fivenines failed and is restarted",
        "Its work pauses until it runs again.",
        "read the error in the log of fivenines, and report it if the cause is not on your machine",
    ),
    InternalProblemKind.REPLICAS_INDISTINCT: InternalProblemWording(
        "counting of requests",
        "replicas behind one address cannot be told apart",
        "Their requests are not counted. An outage could go unnoticed.",
        "have each replica scraped at its own address, or let workers share their counters",
        "counted again",
    ),
    InternalProblemKind.COUNTERS_UNREADABLE: InternalProblemWording(
        "reading of request counters or logs",
        "fivenines cannot read a service's request counters or log",
        "An outage could go unnoticed.",
        "check that the service runs; `fivenines config check --ask` shows what cannot be read, and why",
        "readable again",
    ),
    InternalProblemKind.FAILURES_COUNT_AS_GOOD: InternalProblemWording(
        "counting of server errors",
        "a service's 5xx responses count as good",
        "Its uptime is too high, and an outage could go unnoticed.",
        "add these statuses to bad, or to excluded if they are no failures; `fivenines config check --ask` lists them",
        "no longer seen to count as good",
    ),
    InternalProblemKind.RELOAD_REJECTED: InternalProblemWording(
        "configuration of fivenines",
        "fivenines has rejected its changed configuration",
        "The old settings still run, but a restart would read the rejected file.",
        "correct the file, or undo the change; `fivenines config check` lists its mistakes",
        "accepted again",
    ),
    InternalProblemKind.TOKENS_UNUSABLE: InternalProblemWording(
        "folder of location tokens",
        "fivenines cannot use the declared token of a location",
        "A new location cannot join, and an existing one keeps its old token.",
        "correct or delete the file in gateway.tokens_dir",
        "usable again",
    ),
    InternalProblemKind.DESTINATION_UNUSABLE: InternalProblemWording(
        "destination of fivenines",
        "fivenines cannot use a destination",
        "Until it is repaired, its pages may wait, or acknowledgements made there go unseen.",
        "supply or correct its file, address or key; `fivenines config check --ask` then tests it",
        "usable again",
    ),
    InternalProblemKind.SUBSCRIBER_MAIL_FAILED: InternalProblemWording(
        "mail to customers",
        "fivenines cannot mail your customers",
        "Subscribers' updates and customers' reports may be late or missing.",
        "check the mail server, its login and quota, and that it takes mail from this sender for outside addresses",
    ),
    InternalProblemKind.REPORT_REFUSED: InternalProblemWording(
        "refused reports to customers",
        "a customer's report was refused",
        "It is not tried again until you send it.",
        "correct or remove the address, then send the report again under Customers, which lists every refusal",
        "no recent one is left",
    ),
    InternalProblemKind.REPORT_NOT_MADE: InternalProblemWording(
        "failed reports to customers",
        "fivenines cannot make a customer's report",
        "It is tried again, and holds up no other customer's.",
        "remove the cause; if that is in the report itself, run `fivenines customers cancel NAME` and send it anew",
        "none is left",
    ),
    InternalProblemKind.DATA_DAMAGED: InternalProblemWording(
        "damaged data of fivenines",
        "fivenines has set damaged data aside",
        "Monitoring goes on with what was readable.",
        "check the disk; restore a backup if you need what is missing",
    ),
    InternalProblemKind.STATE_LOST: InternalProblemWording(
        "lost state of fivenines",
        "fivenines has lost stored state",
        "Monitoring goes on without it.",
        "restore a backup, or check that your silences and maintenance windows still exist",
    ),
}
