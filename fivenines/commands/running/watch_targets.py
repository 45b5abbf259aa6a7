"""Turn the URLs typed for ``fivenines watch`` into checks, and try them (shell)."""

import asyncio
import json
import re
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from yarl import URL

from canary.kinds.kind import Kind
from canary.kinds.short_checks import inheritable_settings
from fivenines.commands.checking.check_results import CheckResult
from fivenines.commands.checking.probe_once import run_checks
from fivenines.commands.checking.remedies import redirect_of
from fivenines.config import Config, ConfigError, parse
from fivenines.config.defaults import Defaults
from fivenines.config.services import Service, inherited_settings
from fivenines.config.typed_url import candidate_urls, service_name_from_url
from fivenines_core.io.quantities import parse_seconds

SCHEME_INDEPENDENT_REASONS = ("dns_", "certificate_")
"""Prefixes of failure reasons that switching between https and http would not fix."""
TIMEOUT = "10s"
"""The timeout of new checks, unless the file sets one. Healthy sites often exceed the built-in 2 s, but rarely this."""


@dataclass(frozen=True, slots=True)
class TriedUrl:
    """A URL that was tried. ``result`` is that of its first failing address, or of its first address if none fails.

    ``identity`` has the settings that the URL itself determines, by which an existing check of it is recognised. A URL
    that failed with a redirect is tried again with ``follow``, and ``redirect`` then keeps the first result.
    """

    service: str
    url: str
    identity: dict[str, Any]
    result: CheckResult
    redirect: CheckResult | None = None

    def is_probed_by(self, check: Kind) -> bool:
        """Return True if ``check`` has the settings that this URL stands for."""
        return _settings(check, set(self.identity)) == self.identity


def configured_timeout(config: Config, service: str) -> float | None:
    """Return the timeout that the file sets for a new check of ``service``, if any."""
    within = config.services.get(service, Defaults()).within or config.defaults.within
    return within or (config.canary.deadline_seconds if "deadline_seconds" in config.canary.model_fields_set else None)


async def try_urls(urls: list[str], name: str | None, config: Config, ca_file: Path | None = None) -> list[TriedUrl]:
    """Probe each URL with the settings that it would have in ``config``. Raises ``ValueError`` if one is invalid."""
    candidates = [candidate_urls(typed) for typed in urls]
    return await asyncio.gather(*(_try_candidates(of_one_url, name, config, ca_file) for of_one_url in candidates))


async def _try_candidates(urls: tuple[str, ...], name: str | None, config: Config, ca_file: Path | None) -> TriedUrl:
    """Try the URLs that one typed address may mean, such as https:// and then http:// for a bare host name.

    Return the first at which a server responds, or else the first of all.
    """
    targets = []
    for url in urls:
        targets.append(target := await _try(url, name or service_name_from_url(url), config, ca_file))
        if not target.result.passed and redirect_of(target.result.trace):
            return replace(await _try(url, target.service, config, ca_file, follow=True), redirect=target.result)
        if target.result.trace.status is not None:
            return target
        if target.result.verdict.reason.startswith(SCHEME_INDEPENDENT_REASONS):
            break
    return targets[0]


async def _try(url: str, service: str, config: Config, ca_file: Path | None, **settings: Any) -> TriedUrl:
    """Probe one URL with the further ``settings``, and with those that it would inherit in ``service``."""
    try:
        (bare_check,) = parse(json.dumps({"services": {"new": [{"url": url, **settings}]}}), "").services["new"].checks
    except ConfigError as error:
        # The line and the key are cut off, because they refer to the made-up file above.
        raise ValueError(re.sub(r"(?m)^\S+ services\S+ ", "", str(error))) from None
    inherited = inherited_settings(
        bare_check, config.services.get(service) or Service.model_construct(), config.defaults
    )
    inherited["deadline_seconds"] = configured_timeout(config, service) or parse_seconds(TIMEOUT)
    if ca_file and "ca_file" in inheritable_settings(bare_check):
        inherited["ca_file"] = ca_file
    check = bare_check.model_copy(update=inherited)
    results = await run_checks([check], config.canary)
    result = next((result for result in results if not result.passed), results[0])
    if result.setup_problem:
        raise ValueError(f"{check.target}: {result.setup_problem}")
    keys_from_url = bare_check.model_fields_set - {"name", *settings}
    return TriedUrl(service=service, url=url, identity=_settings(bare_check, keys_from_url), result=result)


def _settings(check: Kind, keys: set[str]) -> dict[str, Any]:
    """Return the check's settings among ``keys``, with a URL in a form that ignores how it was spelled."""
    settings = check.model_dump(include=keys)
    if "url" in settings:
        url = URL(settings["url"])
        settings["url"] = (url.scheme, url.host, url.port, url.path_qs)
    return settings
