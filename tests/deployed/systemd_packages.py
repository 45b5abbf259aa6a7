"""What the machines with systemd install: two versions of fivenines, and their dependencies."""

import hashlib
import shutil
import subprocess
import sys
from pathlib import Path

from tests.dashboards.peers import missing
from tests.deployed.debian import CACHE, HOST_AUTHORITIES, debian_folder, locked
from tests.deployed.images import LAST_RELEASE
from tests.end_to_end.machines import ROOT

NEW_SHELL = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root"}
LOCK = "requirements/run.txt"
INSTALL_DEPENDENCIES = f"""
python3.15 -m venv /srv/old
/srv/old/bin/pip download --quiet --cert {HOST_AUTHORITIES} --dest /srv/wheels --requirement /srv/old.txt
python3.15 -m venv /opt/fivenines/.venv
PATH=/opt/fivenines/.venv/bin:$PATH
pip download --quiet --cert {HOST_AUTHORITIES} --dest /srv/wheels --requirement /srv/new.txt
pip config --global set global.no-index true
pip config --global set global.find-links /srv/wheels
pip install --quiet --requirement /srv/new.txt
rm -rf /root/.cache /srv/old
"""


def old_file(path: str) -> str:
    """Return the text of a file of the old release."""
    done = subprocess.run(
        ["git", "show", f"{LAST_RELEASE}:{path}"], cwd=ROOT, capture_output=True, text=True, check=False
    )
    if done.returncode:
        missing(f"this checkout lacks the release {LAST_RELEASE}")
    return done.stdout


def debian_with_dependencies() -> Path:
    """Return a cached Debian in which the manual's `make` and `pip` need no network, and have little left to do."""
    debian = debian_folder()
    locks = {"old.txt": old_file(LOCK), "new.txt": (ROOT / LOCK).read_text()}
    digest = hashlib.sha256(repr((debian.name, locks, INSTALL_DEPENDENCIES)).encode()).hexdigest()[:8]
    folder = CACHE / f"systemd-{digest}"
    with locked("systemd"):
        if not folder.exists():
            unfinished = CACHE / "systemd.unfinished"
            shutil.rmtree(unfinished, ignore_errors=True)
            subprocess.run(["cp", "--archive", debian, unfinished], check=True)
            for name, text in locks.items():
                (unfinished / "srv" / name).write_text(text)
            for file in ("etc/hosts", "etc/resolv.conf"):
                shutil.copyfile(f"/{file}", unfinished / file)
            subprocess.run(["chroot", unfinished, "sh", "-ec", INSTALL_DEPENDENCIES], env=NEW_SHELL, check=True)
            unfinished.rename(folder)
    return folder


def pack(folder: Path) -> None:
    """Write old.tar, and this checkout as new.tar and as a wheel."""
    subprocess.run(["git", "archive", "--output", folder / "old.tar", LAST_RELEASE], cwd=ROOT, check=True)
    files = subprocess.check_output(
        ["git", "ls-files", "--cached", "--others", "--exclude-standard", ":!tests"], cwd=ROOT
    )
    tar = ["tar", "--create", f"--file={folder}/new.tar", "--ignore-failed-read", "--files-from=-"]
    subprocess.run(tar, input=files, cwd=ROOT, check=True)
    subprocess.run(
        [sys.executable, "-m", "hatchling", "build", "--target=wheel", f"--directory={folder}"], cwd=ROOT, check=True
    )
