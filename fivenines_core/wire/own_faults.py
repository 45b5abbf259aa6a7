"""Reasons for a probe to fail through the canary's own fault, such as a missing key or no network (pure).

The service may be healthy, so such probes count as unobserved (neither good nor bad), with one of these reasons.
"""

NO_NETWORK, OUT_OF_FILES, CANARY_FAULT = "no_network", "out_of_files", "canary_fault"
NO_NAME_SERVER = "no_name_server"
PATTERN_NOT_SEARCHED = "pattern_not_searched"
HOST_FAULTS = frozenset({NO_NETWORK, NO_NAME_SERVER, OUT_OF_FILES})
"""The faults of the canary's machine, which no response of the target can disprove."""

OWN_FAULTS = frozendict(
    {
        NO_NETWORK: "the canary's machine has no network",
        NO_NAME_SERVER: "no name server of the canary's machine answers: check those in /etc/resolv.conf",
        OUT_OF_FILES: "the canary has reached its limit of open files: raise `ulimit -n`, or LimitNOFILE in systemd",
        CANARY_FAULT: "the probe raised an unexpected error in the canary: its log has the details",
        "no_ipv6": "the canary's machine has no IPv6 route: give it one, or remove `ip: 6`",
        "ping_not_permitted": "the canary may not ping: add its group to the sysctl net.ipv4.ping_group_range",
        "command_not_started": "the check's command is missing or not executable: `fivenines config check` says why",
        "write_not_permitted": "the check's database user may not write: grant that, or remove `write`",
        "host_blocked": "MySQL has blocked the canary's address (error 1129): run `mysqladmin flush-hosts` there",
        PATTERN_NOT_SEARCHED: "slow patterns of other checks leave no time for this check's: simplify them",
        "key_missing": "the canary has no key",
        "key_expired": "the canary's key has expired",
        "key_refused": "the canary's key is unknown, or its secret is wrong",
        "clock_refused": "the canary's clock is wrong",
        "permission_missing": "the canary's key lacks a permission",
        "table_missing": "the canary's table does not exist: `fivenines canary table` creates it",
    }
)
"""The message shown to users, by reason code."""

STILL_RUNNING = "still_running"
"""A probe was left out because the check's previous one had not ended. It is unobserved too, but opens no ticket."""

LATE, HOST_LAG = "late", "host_lag"
"""A canary that is short of CPU did not start a probe in time, or stalled while it ran."""
