"""Name the detectors that an incident can come from (pure)."""

from enum import StrEnum


class DetectorKind(StrEnum):
    """The kind of evidence that opened an incident."""

    CHECKS = "checks"
    """A service's checks or real traffic. Only such an incident lists its services one by one, in ``affected``."""
    JOB = "job"
    """The pings that a scheduled job, such as a nightly backup, sent or failed to send."""
    TABLE_PROBES = "table_probes"
    """The probes of DynamoDB tables by canaries, the processes that send test requests."""
    COUNTERS = "counters"
    """The failed or slow requests that servers and clients counted."""
    LOCATIONS = "locations"
    """The state of the canaries themselves, such as a location that has gone silent."""
    RULE = "rule"
    """A simple rule, such as a certificate that expires soon."""
    ENGINE = "engine"
    """A problem of the alarm engine itself, or a fire drill (a test page)."""
    NOT_RECORDED = ""
    """The value in an incident of an older release. It is replaced as the incident is loaded."""
