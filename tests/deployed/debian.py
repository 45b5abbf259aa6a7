"""A minimal Debian in a folder, from which the deployment proofs make a base image and machines with systemd."""

import fcntl
import hashlib
import shutil
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.dashboards.peers import program

CACHE = Path.home() / ".cache" / "fivenines" / "deployed"
SUITE = "trixie"
# Debian's own Python is 3.13. The one that fivenines needs comes from conda-forge.
PYTHON = "python=3.15"
PACKAGES = "ca-certificates,dbus,make,netbase,python3,python3-venv,systemd,tzdata"
# The authorities that this machine trusts, inside the folder. pip needs them behind a company's package cache.
HOST_AUTHORITIES = "/etc/host-ca.crt"


@contextmanager
def locked(name: str) -> Iterator[None]:
    """Let one process at a time make the cached thing of this name."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def debian_folder() -> Path:
    """The cached folder, made on first use, which needs root, debootstrap and micromamba. Do not change it."""
    digest = hashlib.sha256(f"{PACKAGES} {PYTHON}".encode()).hexdigest()[:8]
    folder = CACHE / f"debian-{SUITE}-{digest}"
    with locked("debian"):
        if not folder.exists():
            _bootstrap(folder)
        if authorities := ssl.get_default_verify_paths().cafile:
            shutil.copyfile(authorities, folder / HOST_AUTHORITIES.lstrip("/"))
    return folder


def _bootstrap(folder: Path) -> None:
    unfinished = folder.with_suffix(".unfinished")
    shutil.rmtree(unfinished, ignore_errors=True)
    # With mounts of its own, an interrupted run leaves no /proc behind in the folder.
    command = ["unshare", "--mount", "debootstrap", "--variant=minbase", f"--include={PACKAGES}", SUITE, unfinished]
    subprocess.run(command, check=True)
    for package in (unfinished / "var/cache/apt/archives").glob("*.deb"):
        package.unlink()
    _add_python(unfinished)
    unfinished.rename(folder)


def _add_python(folder: Path) -> None:
    """Install `python3.15`, which trusts the system's authorities as a package of Debian would."""
    prefix = folder / "opt/python"
    create = [program("micromamba"), "create", "--yes", "--quiet", "--always-copy", "--channel", "conda-forge"]
    subprocess.run([*create, "--prefix", prefix, "--relocate-prefix", "/opt/python", PYTHON], check=True)
    (folder / "usr/bin/python3.15").symlink_to("/opt/python/bin/python3.15")
    authorities = prefix / "ssl/cert.pem"
    authorities.unlink()
    authorities.symlink_to("/etc/ssl/certs/ca-certificates.crt")
