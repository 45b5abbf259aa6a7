"""The images of the deployment proofs. Each is built once for the same inputs, and none is ever pulled.

With FIVENINES_REUSE_IMAGES=1, the images that were built last are used even if the source has changed since.
"""

import hashlib
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.dashboards.peers import missing, program
from tests.deployed.debian import HOST_AUTHORITIES, debian_folder, locked
from tests.deployed.engine import Engine, builder, has_docker, own_limits

ROOT = Path(__file__).parents[2]
OFFICIAL_BASE = "python:3.15-slim"
LAST_RELEASE = "5a8cf96e"
BUILD_SECONDS = 1800

BUILD_FULL = "docker build --file deploy/Dockerfile --tag {tag} ."
BUILD_CANARY = "docker build --file deploy/Dockerfile --target canary --tag {tag} ."

# Like the official base, it has a `python` whose pip installs into /usr/local.
BASE_DOCKERFILE = f"""
FROM scratch
ADD debian.tar /
ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin PIP_CERT={HOST_AUTHORITIES}
RUN python3.15 -m venv /usr/local
"""


def base_image() -> str:
    """The official base if the engine has it, and otherwise one from debootstrap."""
    with _empty_context() as machine:
        if _has(machine, OFFICIAL_BASE):
            return OFFICIAL_BASE
        program("debootstrap")
        if os.geteuid() != 0:
            missing(f"debootstrap needs root; or pull {OFFICIAL_BASE} first")
        debian = debian_folder()
        inputs = BASE_DOCKERFILE + debian.name + (debian / HOST_AUTHORITIES.lstrip("/")).read_text()
        tag = f"localhost/fivenines-proof-base:{hashlib.sha256(inputs.encode()).hexdigest()[:12]}"
        with locked("base-image"):
            if not _has(machine, tag):
                (machine.folder / "Dockerfile").write_text(BASE_DOCKERFILE)
                machine.run(f"tar --create --file debian.tar --directory '{debian}' .")
                _build(machine, f"docker build --tag {tag} .")
        return tag


def full_image() -> str:
    with _empty_context() as machine:
        _copy_inputs(machine.folder)
        return _image(machine, "full", BUILD_FULL)


def canary_image() -> str:
    with _empty_context() as machine:
        _copy_inputs(machine.folder)
        return _image(machine, "canary", BUILD_CANARY)


def unpack_last_release(folder: Path) -> None:
    """Write the source of the last release into the folder."""
    packed = subprocess.run(["git", "archive", LAST_RELEASE], cwd=ROOT, capture_output=True, check=False)
    if packed.returncode:
        pytest.skip(f"needs a clone that has commit {LAST_RELEASE}")
    subprocess.run(["tar", "--extract"], input=packed.stdout, cwd=folder, check=True)


def released_image() -> str:
    return _released("released", BUILD_FULL)


def released_canary_image() -> str:
    return _released("released-canary", BUILD_CANARY)


def _released(name: str, command: str) -> str:
    """An image of the last release, from that release's own Dockerfile."""
    with _empty_context() as machine:
        unpack_last_release(machine.folder)
        return _image(machine, name, command)


@contextmanager
def _empty_context() -> Iterator[Engine]:
    with tempfile.TemporaryDirectory() as folder, builder(Path(folder)) as machine:
        yield machine


def _copy_inputs(context: Path) -> None:
    """Copy the Dockerfile and the files that it reads, so that no other change causes a build."""
    sources = ["deploy/Dockerfile", "deploy/Dockerfile.dockerignore"]
    dockerfile = (ROOT / "deploy/Dockerfile").read_text()
    for line in dockerfile.splitlines():
        if line.startswith("COPY ") and "--from" not in line:
            sources += line.split()[1:-1]
    for source in sources:
        (context / source).parent.mkdir(parents=True, exist_ok=True)
        if (ROOT / source).is_dir():
            shutil.copytree(ROOT / source, context / source, ignore=shutil.ignore_patterns("__pycache__"))
        else:
            shutil.copy(ROOT / source, context / source)


def _image(machine: Engine, name: str, command: str) -> str:
    """Build the engine's folder unless that has been done, and return the image's tag."""
    repository = f"localhost/fivenines-proof-{name}"
    latest = f"{repository}:latest"
    if os.environ.get("FIVENINES_REUSE_IMAGES") == "1":
        assert _has(machine, latest), f"FIVENINES_REUSE_IMAGES is set, but {latest} has not been built"
        return latest
    dockerfile = machine.folder / "deploy/Dockerfile"
    text = dockerfile.read_text()
    assert OFFICIAL_BASE in text, "the Dockerfile has a new base"
    dockerfile.write_text(text.replace(OFFICIAL_BASE, base_image()))
    tag = f"{repository}:{_digest(machine.folder)}"
    with locked("images"):  # one at a time, since they share layers
        if not _has(machine, tag):
            _build(machine, command.format(tag=tag))
        machine.docker("tag", tag, latest)
    return tag


def _build(machine: Engine, command: str) -> None:
    # On the host's network, apt and pip reach what they reach outside, and podman adds no bridge to the machine.
    options = "--network host"
    if not has_docker():
        options += f" --pull-never --ulimit {','.join(own_limits())}"
    machine.run(f"{command.removesuffix(' .')} {options} .", timeout=BUILD_SECONDS)


def _has(machine: Engine, image: str) -> bool:
    return machine.call("docker", "image", "inspect", image).returncode == 0


def _digest(folder: Path) -> str:
    digest = hashlib.sha256()
    for path in sorted(folder.rglob("*")):
        if path.is_file():
            digest.update(bytes(path.relative_to(folder)) + b"\0" + path.read_bytes())
    return digest.hexdigest()[:12]
