"""Find the configured names under which a component may be read without a token (pure)."""

from fivenines_core.model.listening import host_name, is_domain_name


def own_names(*addresses: str | None) -> tuple[str, ...]:
    """Return the host names in these URLs, addresses and entries of ``allowed_hosts``.

    Those that are accepted anyway are left out, so that changing an IP address restarts no further component.
    """
    names = {host_name(address) for address in addresses if address}
    return tuple(sorted(name for name in names if name and (name == "*" or is_domain_name(name))))
