"""The parts of `make prove`. Each proof names its own, as in ``@pytest.mark.proof(part=NAME)``."""

from pathlib import Path

SIMULATED = ("alerts", "drills", "store", "model", "sharpness", "twins", "worlds")
"""These parts only compute, so they can run at idle priority, for however long it takes."""

LIVE = ("kills", "deployments", "installations", "traffic", "logs", "programs", "stack")
"""These parts wait for real processes and real clocks, and must not be starved."""

PARTS = (*SIMULATED, *LIVE)


def find_proof_files() -> list[Path]:
    """Return the test files that have proofs."""
    return [path for path in sorted(Path("tests").rglob("test_*.py")) if "mark.proof" in path.read_text("utf-8")]


def names_part(test_file: Path, part: str) -> bool:
    """Return whether a file spells out a part's name. A part collects only such files, because all tests take long to collect."""
    return f'part="{part}"' in test_file.read_text(encoding="utf-8")
