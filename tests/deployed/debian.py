"""A minimal Debian in a folder, from which the deployment proofs make a base image and machines with systemd."""

import fcntl
import hashlib
import shutil
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

CACHE = Path.home() / ".cache" / "fivenines" / "deployed"
# Its Python is 3.13, like that of the Dockerfile's base.
SUITE = "trixie"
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
    """The cached folder, made on first use, which needs root and debootstrap. Copy it before changing anything."""
    digest = hashlib.sha256(PACKAGES.encode()).hexdigest()[:8]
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
    unfinished.rename(folder)
