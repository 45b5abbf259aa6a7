"""Installs each program on first use, into a folder of its own. Nothing needs root."""

import fcntl
import hashlib
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from tests.dashboards.peers import program

CACHE = Path.home() / ".cache" / "fivenines" / "programs"
LOCKS = Path(__file__).parent / "locks"


def from_conda_forge(package: str, version: str) -> Path:
    """Return the folder that has the package's programs."""

    def install(folder: Path) -> None:
        command = [program("micromamba"), "create", "--yes", "--quiet", "--prefix", folder / "env"]
        subprocess.run([*command, "--override-channels", "-c", "conda-forge", f"{package}=={version}"], check=True)

    return _install_once(f"{package}-{version}", install) / "env/bin"


def from_debian(package: str, version: str) -> Path:
    """Return the folder of the unpacked package. Installing it would start its service on the default ports."""

    def install(folder: Path) -> None:
        # Any revision will do, because Debian withdraws the old one with each security update.
        subprocess.run([program("apt-get"), "download", f"{package}={version}-*"], cwd=folder, check=True)
        (archive,) = folder.glob("*.deb")
        subprocess.run(["dpkg-deb", "--extract", archive, folder], check=True)
        archive.unlink()

    return _install_once(f"{package}-{version}", install)


def from_pypi() -> Path:
    """Return the `bin` folder of an environment with the locked packages."""
    lock = LOCKS / "python.txt"

    def install(folder: Path) -> None:
        subprocess.run([sys.executable, "-m", "venv", folder], check=True)
        command = [folder / "bin/pip", "install", "--quiet", "--disable-pip-version-check"]
        subprocess.run([*command, "--require-hashes", "-r", lock], check=True)

    return _install_once(f"python-{_hash_of(lock)}", install) / "bin"


def from_npm() -> Path:
    """Return a `node_modules` folder with the locked packages."""
    lock = LOCKS / "package-lock.json"

    def install(folder: Path) -> None:
        shutil.copy(lock, folder)
        shutil.copy(LOCKS / "package.json", folder)
        command = [program("npm"), "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"]
        command.append("--engine-strict")
        subprocess.run(command, cwd=folder, check=True)

    return _install_once(f"node-{_hash_of(lock)}", install) / "node_modules"


def _hash_of(file: Path) -> str:
    return hashlib.sha256(file.read_bytes()).hexdigest()[:8]


def _install_once(name: str, install: Callable[[Path], None]) -> Path:
    folder = CACHE / name
    stamp = folder / "installed"
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists():
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir()
            install(folder)
            stamp.touch()
    return folder
