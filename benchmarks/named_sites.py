"""Web sites with host names: nginx and dnsmasq in a private network (shell). Linux only: it uses namespaces."""

import contextlib
import http.client
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from benchmarks.target_files import free_port, issued_certificate
from tests.processes import running

DOMAIN = "sites.test"
PATH = f"{os.environ['PATH']}:/usr/sbin:/sbin"
UNSHARE = ["unshare", "--map-root-user", "--mount", "--net"]
# With an address besides 127.0.0.1, the resolver behaves as on a machine with IPv4.
SET_UP = """
ip link set lo up
ip address add 192.0.2.1/32 dev lo
mount --bind "$0/resolv.conf" /etc/resolv.conf
mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf
exec "$@"
"""
NGINX = """
daemon off; master_process off; user root; pid nginx.pid;
events {{ worker_connections 1000; }}
http {{
    access_log off;
    client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
    ssl_protocols TLSv1.2 TLSv1.3; ssl_certificate {certificate}; ssl_certificate_key {key};
    server {{ listen 127.0.0.1:{port} ssl; return 200 ok; }}
    server {{ listen 127.0.0.1:{status_port}; location / {{ stub_status; }} }}
}}
"""


def missing() -> str | None:
    """Return what this machine lacks to run the sites, if anything."""
    if programs := [name for name in ("nginx", "dnsmasq", "ip", "unshare") if not shutil.which(name, path=PATH)]:
        return ", ".join(programs)
    return "permission to create namespaces" if subprocess.run([*UNSHARE, "true"], check=False).returncode else None


def run_in_private_network(command: list[str]) -> bytes:
    """Return the output of a command that has its own network and mounts, and 127.0.0.1 as its name server."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "resolv.conf").write_text("nameserver 127.0.0.1\n")
        Path(folder, "nsswitch.conf").write_text("hosts: files dns\n")
        private = [*UNSHARE, "sh", "-ec", SET_UP, folder, *command]
        return subprocess.check_output(private, env=os.environ | {"PATH": PATH})


def name_server() -> contextlib.AbstractContextManager[int]:
    """Run the private network's dnsmasq, which resolves every name in ``DOMAIN`` to 127.0.0.1."""
    alone = ["--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts"]
    return running(["dnsmasq", *alone, f"--local=/{DOMAIN}/", f"--address=/{DOMAIN}/127.0.0.1"], Path(os.devnull))


@dataclass(frozen=True)
class Sites:
    """An nginx that serves every name in ``DOMAIN`` over https, with a certificate from ``authority``."""

    port: int
    status_port: int
    authority: Path

    async def answered(self) -> int:
        """Return the number of requests so far."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.status_port)) as connection:
            connection.request("GET", "/")
            _accepted, _handled, requests = connection.getresponse().read().splitlines()[2].split()
        return int(requests)


@contextlib.contextmanager
def sites(folder: Path) -> Iterator[Sites]:
    """Run nginx for as long as the block lasts."""
    authority, certificate, key = issued_certificate(folder, f"*.{DOMAIN}")
    port, status_port = free_port(), free_port()
    config = folder / "nginx.conf"
    config.write_text(NGINX.format(certificate=certificate, key=key, port=port, status_port=status_port))
    with running(["nginx", "-p", str(folder), "-c", str(config), "-e", "stderr"], folder / "nginx.log"):
        yield Sites(port, status_port, authority)
