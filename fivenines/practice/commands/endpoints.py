"""The command ``fivenines endpoints``: show the bundled store's addresses and credentials (shell)."""

from typing import Annotated, Any

import typer

from cluster.config.loopback import load_topology
from fivenines.commands.shared.options import (
    ConfigOption,
    JsonOption,
    RegionOption,
    fail,
    load_region_configs,
    print_json,
)
from fivenines.config import Config
from fivenines.config.regions import is_witness
from fivenines.embedded import secrets
from fivenines.embedded.wiring import secrets_dir
from fivenines.practice.demo.wiring import ACCESS_KEY_ID


def endpoints(
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    env: Annotated[
        bool,
        typer.Option(
            "--env", help='Print shell commands that set the address and keys: eval "$(fivenines endpoints --env)".'
        ),
    ] = False,
) -> None:
    """Show the bundled store's addresses and credentials.

    Use them to connect with boto3 or the AWS CLI.

    Example: eval "$(fivenines endpoints --env)"; aws dynamodb list-tables
    """
    first, *rest = load_region_configs(config).values()
    first_region = list_endpoints(first)
    # A witness region only votes in replication, so it is not listed.
    other_regions = [list_endpoints(region_config) for region_config in rest if not is_witness(region_config)]
    if env and first_region["secret_access_key"] is None:
        fail("No credentials yet. Run `fivenines up` first.")
    if env:
        typer.echo("\n".join(export_lines(first_region)))
    elif as_json:
        print_json(first_region)
    else:
        for region in (first_region, *other_regions):
            if other_regions:
                typer.echo(f"Region {region['region']}")
            for endpoint in region["endpoints"]:
                typer.echo(
                    f"{endpoint['name']:<10} {endpoint['https_url']}  (DNS {region['dns']}, CA {region['ca_file']})"
                )
                typer.echo(f"{'':<10} {'  '.join(endpoint['urls'])}")
        lines = (
            export_lines(first_region) if first_region["secret_access_key"] else ["none yet: run `fivenines up` first"]
        )
        typer.echo("\nCredentials of the bundled store:\n  " + "\n  ".join(lines))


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
