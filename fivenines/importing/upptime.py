"""Import the sites of an Upptime ``.upptimerc.yml`` (pure)."""

import re
from collections.abc import Mapping, Sequence
from datetime import datetime
from itertools import islice, pairwise

lazy from cronsim import CronSim, CronSimError

from fivenines.importing.documents import Section, children, has_key, map_texts, origin
from fivenines.importing.model import Entry, Findings, Settings
from fivenines.importing.requests import CERTIFICATE_NOTE, bracketed, http_request, reconcile_redirects, with_scheme
from fivenines.importing.texts import duration_text, has_variable, service_name, status_setting
from fivenines_core.io.yaml_node import Node

DEFAULT_SCHEDULE = "*/5 * * * *"
DEFAULT_STATUSES = (*range(200, 209), 226, *range(300, 309))
CONFIRMATION_SECONDS = 12
"""Upptime tries again after 2 s and after another 10 s before it opens an issue."""
CERTIFICATE_DAYS = 7
TCP_TIMEOUT_SECONDS = 5
DEFAULT_INTERVAL_SECONDS = 300
DEFAULT_TIMEOUT_SECONDS = 60
_DOLLAR = re.compile(
    r"\$\{\{\s*secrets\.(?P<secret>\w+)\s*\}\}"  # ${{ secrets.NAME }}
    r"|\$\{(?P<braced>[A-Z_][A-Z0-9_]*)\}"  # ${NAME}
    r"|\$(?P<bare>[A-Z_][A-Z0-9_]*)"  # $NAME, the only form that Upptime fills in
    r"|\$\{"
)
_UNRELATED_KEYS = ("verbose", "maxRetries", "ipv6", "location")
_APPEARANCE = ("icon", "assignees", "tags", "link", "description")


def is_upptime(node: Node) -> bool:
    """Return True for a mapping with Upptime's sites."""
    return any(has_key(site, "url") for site in children(node, "sites"))


def import_upptime(nodes: Sequence[Node], environ: Mapping[str, str], findings: Findings) -> None:
    """Add the sites of all Upptime configurations among ``nodes``."""
    for config in filter(is_upptime, nodes):
        findings.notes.append(
            f"{config.file}: Upptime notifies through GitHub issues and repository secrets, which are not in this "
            "file; add destinations under notify"
        )
        _general_settings(config, findings)
        for node in children(config, "sites"):
            entry = Entry("upptime", "an entry of sites", origin(node))
            findings.entries.append(entry)
            with entry.translating():
                site = Section(_with_variables(entry, node), environ)
                _site(entry, site)
                schedule = Section(config, environ).section("workflowSchedule").text("uptime", DEFAULT_SCHEDULE)
                entry.settings["every"] = duration_text(_interval(entry, schedule))
                entry.changes += site.leftovers()


def _general_settings(config: Node, findings: Findings) -> None:
    """Take the status page's title, and add a note on the settings that are not imported."""
    others = [key for key in config.mapping() if key not in ("sites", "workflowSchedule", "status-website")]
    website = config.get("status-website")
    if website is not None and isinstance(website.value, dict):
        if title := website.get("name"):
            findings.set_status_title(title)
        others += [f"status-website.{key}" for key in website.value if key != "name"]
    if others:
        findings.notes.append(f"{config.file}: these settings are not imported: {', '.join(others)}")


def _with_variables(entry: Entry, site: Node) -> Node:
    """Rewrite ``$NAME``, which Upptime fills from the repository's secrets, as ``${NAME}``. Escape a stray ``${``."""

    def respell(match: re.Match[str]) -> str:
        name = match["secret"] or match["braced"] or match["bare"]
        if not name:
            return "$${"
        if not match["bare"]:
            entry.changes.append(f"Upptime does not fill in {match[0]}; it is imported as meant")
        elif name in ("DYNAMIC_RANDOM_NUMBER", "DYNAMIC_ALPHANUMERIC_STRING"):
            entry.changes.append(f"${name} is always 1, not a random value")
            return "1"
        return "${" + name + "}"

    return map_texts(site, lambda text: _DOLLAR.sub(respell, text))


def _interval(entry: Entry, schedule: str) -> float:
    """Return the shortest time between two runs of a cron schedule, among 400 runs from a fixed date."""
    try:
        runs = list(islice(CronSim(schedule, datetime.fromisoformat("2024-01-01T00:00Z")), 400))
    except CronSimError:
        runs = []
    gaps = {(later - earlier).total_seconds() for earlier, later in pairwise(runs)}
    if not gaps:
        entry.changes.append(f"workflowSchedule.uptime, {schedule}, is not a valid schedule; it is checked every 5m")
    elif len(gaps) > 1:
        entry.notes.append(f"the schedule {schedule} became its shortest interval")
    return min(gaps, default=DEFAULT_INTERVAL_SECONDS)


def _site(entry: Entry, site: Section) -> None:
    url = site.text("url").strip()
    entry.name = site.text("name").strip() or entry.name
    entry.service = service_name(site.text("slug") or entry.name)
    if not url:
        raise ValueError("it has no url")
    if entry.name != entry.service:
        entry.settings["title"] = entry.name
    site.ignore(*_UNRELATED_KEYS)
    entry.notes += site.skip(*_APPEARANCE)
    # Upptime does not probe a hosted site itself, but leaves that to the Globalping service.
    hosted = site.text("type") == "globalping"
    if hosted:
        entry.notes.append("it is probed from your canaries, not from Globalping's locations")
    kind = site.text("check", "http")
    timeout = site.number("requestTimeout") or DEFAULT_TIMEOUT_SECONDS
    host = _host_of(url)
    if kind == "ssl":
        entry.checks = [{"url": f"tls://{host}:{site.text('port', '443')}", "min_days": CERTIFICATE_DAYS}]
        entry.notes.append(CERTIFICATE_NOTE)
    elif kind == "tcp-ping":
        target = f"icmp://{host}" if hosted else f"tcp://{host}:{site.text('port', '80')}"
        entry.checks, timeout = [{"url": target}], TCP_TIMEOUT_SECONDS
    elif kind == "ws":
        raise ValueError("fivenines has no WebSocket check; a command under run can do it")
    else:
        if kind != "http":
            entry.changes.append(f"Upptime has no check: {kind}, and sends an HTTP request; so does the import")
        entry.checks = [_http(entry, site, url, hosted=hosted)]
    if (hosted or kind == "tcp-ping") and not host.startswith("["):  # the other checks ignore ipv6
        entry.checks[0]["ip"] = 6 if site.flag("ipv6") else 4
    if kind in ("ssl", "tcp-ping"):
        site.ignore("method", "expectedStatusCodes")
    slow_seconds = site.number("maxResponseTime") / 1000
    if 0 < slow_seconds < timeout:
        entry.settings["slow"] = duration_text(slow_seconds)
    entry.settings |= {"within": duration_text(timeout), "page_after": duration_text(CONFIRMATION_SECONDS)}


def _host_of(url: str) -> str:
    """Return ``shop.example`` for ``https://shop.example/health``. The scheme may be missing, or written twice."""
    without_scheme = re.sub(r"^(\w+://){1,2}", "", url)
    return bracketed(re.sub(r"[/?#].*", "", without_scheme))


def _headers(entry: Entry, site: Section) -> dict[str, str]:
    """Read the header lines as curl does, to which Upptime hands them."""
    headers: dict[str, str] = {}
    for line in site.texts("headers"):
        name, _, value = map(str.strip, line.partition(":"))
        if name.lower() in map(str.lower, headers):
            entry.changes.append(f"of its headers named {name}, only the first is sent")
        elif value:
            headers[name] = value
        elif name.endswith(";"):  # curl's spelling of an empty header
            headers[name.removesuffix(";")] = ""
        elif has_variable(name):  # a secret holds the whole line; http_request reports that
            headers[name] = ""
        else:
            entry.changes.append("a header without a value is not imported")
    return headers


def _http(entry: Entry, site: Section, url: str, *, hosted: bool) -> Settings:
    headers = _headers(entry, site)
    body = site.text("body")
    if body and "content-type" not in map(str.lower, headers):
        headers["Content-Type"] = "application/x-www-form-urlencoded"  # as curl does
    lacks_scheme = with_scheme(url) != url
    if hosted and lacks_scheme:
        url = f"https://{url}"
    if not hosted:
        site.ignore("port")  # Upptime takes it from the URL
    check = http_request(entry, site.text("method") or "GET", with_scheme(url), headers, body)
    statuses = site.texts("expectedStatusCodes")
    if not all(status.isdecimal() for status in statuses):
        raise ValueError("expectedStatusCodes must be numbers")
    check["status"] = status_setting([int(status) for status in statuses] or DEFAULT_STATUSES)
    max_redirects = 0 if hosted else site.number("maxRedirects", 3)
    check["follow"] = max_redirects or False
    if check["follow"] and "post" in check:
        entry.notes.append("after a redirect with status 301, 302 or 303, it sends a GET; Upptime kept the POST")
    if "connectTimeout" in site:
        site.ignore("connectTimeout")
        entry.notes.append("connectTimeout has no limit of its own; within covers the whole request")
    skips_issuer = site.flag("__dangerous__disable_verify_peer")
    skips_name = site.flag("__dangerous__disable_verify_host")
    skips_both = site.flag("__dangerous__insecure") or (skips_issuer and skips_name)
    if skips_both or skips_issuer or skips_name:
        check["verify"] = False
        if not skips_both:
            entry.changes.append("neither the certificate's issuer nor its name is verified; Upptime verified one")
    for key, setting in (
        ("__dangerous__body_down", "lacks"),
        ("__dangerous__body_down_if_text_missing", "expect_body"),
    ):
        if text := site.text(key):
            check[setting] = text
            entry.notes.append("its text is looked for in the body only; Upptime also searches the headers")
    return reconcile_redirects(entry, check)
