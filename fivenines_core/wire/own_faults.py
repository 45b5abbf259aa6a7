"""Why canaries could not ask though the service may be well: such probes are unobserved, with one of these reasons (pure; a contract module)."""

from types import MappingProxyType

OWN_FAULTS = MappingProxyType(
    {
        "no_network": "the canary's machine has no network",
        "key_missing": "the canary has no key",
        "key_expired": "the canary's key has expired",
        "key_refused": "the canary's key is unknown, or its secret is wrong",
        "clock_refused": "the canary's clock is wrong",
        "permission_missing": "the canary's key lacks a permission",
        "table_missing": "the canary's table does not exist: `fivenines canary table` creates it",
    }
)
"""In words for people."""
