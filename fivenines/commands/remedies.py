"""Suggest a first troubleshooting step for each reason why a check can fail (pure).

docs/reference/reasons.md describes the reasons in full.
"""

from canary.client.trace import Trace

REMEDIES: dict[str, str] = {
    "dns_empty": "The name has no address: look at its DNS records.",
    "dns_nxdomain": "There is no such name: look for a typing mistake, or at the DNS records.",
    "dns_servfail": "The name server has no answer: try again, then look at the domain's name servers.",
    "dns_refused": "The name server does not answer for this name: set canary.resolver to one that does.",
    "dns_malformed": "The name server sends nonsense: set canary.resolver to another one.",
    "dns_unreachable": "No name server is reached: look at this machine's network.",
    "dns_timeout": "The name server does not answer in time: look at this machine's network.",
    "no_network": "This machine has no network: look at its cable, interfaces and routes.",
    "connect_refused": "Nothing listens there: start the service, or correct the port.",
    "connect_unreachable": "There is no way to the address: look at routes and VPN; IPv6 needs a network that has it.",
    "connect_failed": "The operating system refuses the connection: see the reason.",
    "connect_timeout": "Nobody answers there: look at firewalls, address and port.",
    "connection_reset": "The service breaks the connection: look at its log, and whether it wants https.",
    "connection_closed": "The service hangs up before its answer is whole: look at its log.",
    "certificate_expired": "Renew the certificate.",
    "certificate_not_yet_valid": "Look at this machine's clock, then at the certificate.",
    "certificate_unknown_ca": "Send the whole chain, or name your own authority with ca_file in canary.checks.",
    "certificate_wrong_host": "The certificate is for another name: ask by that name, or renew it with this one.",
    "certificate_other": "The certificate is refused: see the reason.",
    "certificate_expires_soon": "Renew the certificate.",
    "tls_error": "There is no TLS on this port, or an old one: try http://, or look at the server's TLS settings.",
    "deadline": "It is too slow: look at the service, or set deadline_seconds in canary.checks.",
    "malformed_http": "That is no HTTP: correct the port, or use a check of kind tcp.",
    "unexpected_status": "Correct the address, or set expect_status in canary.checks.",
    "header_mismatch": "Look at the service, or correct expect_headers.",
    "json_mismatch": "Look at the service, or correct expect_json.",
    "body_mismatch": "Look at the service, or correct expect_body.",
    "body_too_large": "Ask for a smaller page: at most 1 MiB is read.",
    "answer_mismatch": "Look at the service, or correct expect.",
    "dns_wrong_rcode": "Look at the DNS records, or correct expect_rcode.",
    "dns_wrong_answers": "Look at the DNS records, or correct expect_answers.",
    "dns_too_few_answers": "Look at the DNS records, or correct min_answers.",
    "check_failed": "The function of your check says so: look at what it watches.",
    "check_raised": "The function of your check is missing or broken: install or mend its package.",
}

REDIRECTS = (301, 302, 303, 307, 308)


def suggest_remedy(reason: str, trace: Trace) -> str:
    """Return the suggestion for ``reason``; for an unexpected HTTP status, base it on the status code."""
    if reason != "unexpected_status" or trace.status is None:
        return REMEDIES[reason]
    if trace.status in REDIRECTS and "location" in trace.headers:
        return f"It sends people on to {trace.headers['location']}: watch that address."
    if trace.status in (401, 403):
        return "It wants to know who asks: watch a page that is open to all, or set headers in canary.checks."
    if trace.status == 404:
        return "There is no such page: correct the path."
    if trace.status >= 500:
        return "The service itself fails: look at its log."
    return REMEDIES[reason]
