"""There is one policy for outgoing connections and one for listening, and no module has a copy."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
PACKAGES = ("canary", "cfa", "collector", "dashboards", "fivenines", "fivenines_core")
OWNERS = {
    r"create_default_context|SSLContext\((?!ssl\.PROTOCOL_TLS_SERVER)|verify_flags": "io/certificates.py",
    r"HTTPS(Connection|Handler)\((?![^)]*context=)|urlopen\(": "io/certificates.py",
    r"ClientSession\(|= aiohttp\.ClientSession|TCPConnector\(": "io/http_client.py",
    r'getproxies|proxy_bypass|trust_env|"(no|https?)_proxy"|"(NO|HTTPS?)_PROXY"': "model/proxies.py",
    r'://\{[\w.]+[._]host\}|://%s:%d|"0\.0\.0\.0"': "model/listening.py",
}


@pytest.mark.slow
@pytest.mark.parametrize(("pattern", "owner"), OWNERS.items(), ids=list(OWNERS.values()))
def test_only_the_policy_modules_configure_connections(pattern: str, owner: str) -> None:
    copies = [
        f"{file.relative_to(ROOT)}: {found[0]}"
        for package in PACKAGES
        for file in (ROOT / package).rglob("*.py")
        if file != ROOT / "fivenines_core" / owner and (found := re.search(pattern, file.read_text(encoding="utf-8")))
    ]
    assert not copies, f"use fivenines_core/{owner}"
