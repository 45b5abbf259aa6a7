"""Collect the bundled store's addresses and credentials for ``fivenines endpoints`` (shell)."""

from typing import Any

from cluster.config.loopback import load_topology
from fivenines.config import Config
from fivenines.embedded import secrets
from fivenines.embedded.wiring import ACCESS_KEY_ID, secrets_dir


def list_endpoints(config: Config) -> dict[str, Any]:
    """Return the store's credentials and its endpoints.

    Each endpoint has its host name for DNS and TLS, and one plain HTTP URL per router for clients that do not use the
    bundled name server.
    """
    topology = load_topology(config.cluster)
    key = secrets_dir(config.state_dir) / "store_key"
    port = "" if topology.single else f":{config.cluster.https_port}"
    endpoints = [
        {
            "name": name,
            "host": host,
            "https_url": f"https://{host}{port}",
            "url": f"http://{topology.routers[0].http[name]}",
            "urls": [f"http://{router.http[name]}" for router in topology.routers],
        }
        for name, host in topology.endpoint_hosts.items()
    ]
    return {
        "region": config.cluster.region,
        "dns": str(topology.dns),
        "ca_file": str(config.state_dir / "certificates" / "ca.pem"),
        "access_key_id": ACCESS_KEY_ID,
        "secret_access_key": secrets.read(key) if key.exists() else None,
        "endpoints": endpoints,
    }


def export_lines(listing: dict[str, Any]) -> list[str]:
    """Return shell ``export`` lines that point AWS SDKs and the AWS CLI at the bundled store."""
    return [
        f"export AWS_ACCESS_KEY_ID={listing['access_key_id']}",
        f"export AWS_SECRET_ACCESS_KEY={listing['secret_access_key']}",
        f"export AWS_DEFAULT_REGION={listing['region']}",
        f"export AWS_REGION={listing['region']}",  # the SDK for JavaScript reads only this one
        f"export AWS_ENDPOINT_URL_DYNAMODB={listing['endpoints'][0]['url']}",
    ]
