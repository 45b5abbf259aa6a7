"""Store beside an edition what it stated, and the result of its latest check (shell)."""

from collections.abc import Iterable
from pathlib import Path

import msgspec

from cfa.migrations.readers.editions import report_with_figures
from cfa.reports.generating.order import Order
from cfa.reports.model.report import Report
from cfa.reports.revising.corrections import corrections_of, digest_of
from cfa.reports.revising.figures import StatedFigures, figures_of
from fivenines_core.io.durable_files import make_folder, replace_durably
from fivenines_core.wire.api_reports import Revision
from fivenines_core.wire.exclusion import LedgerExclusion

CHECK_FILE = "check.json"
FIGURES_FILE = "figures.json"
UNKNOWN_CORRECTIONS = "unknown"
"""No period has this digest, so the edition is computed again at its next check."""


class Check(msgspec.Struct, frozen=True, kw_only=True):
    """The digest of the ``corrections`` with which an edition was last computed, and its ``revision``, if it needs one."""

    time_zone: str
    corrections: str
    revision: Revision | None = None


def save_baseline(folder: Path, order: Order, exclusions: Iterable[LedgerExclusion], report: Report) -> None:
    """Store a new edition's figures and corrections. The ledger's ``exclusions`` must be from before its computation."""
    corrections = digest_of(corrections_of(order.record, exclusions, order.config.inventory.renames), report.span)
    if order.lacks_counts:  # the record may list requests as read, although the ledger did not show them yet
        corrections = UNKNOWN_CORRECTIONS
    make_folder(folder)
    replace_durably(folder / FIGURES_FILE, [msgspec.json.encode(figures_of(report))])
    save_check(folder, Check(time_zone=report.time_zone, corrections=corrections))


def read_figures(folder: Path) -> StatedFigures | None:
    """Return what an edition stated, or None if that cannot be read."""
    for path in (folder / FIGURES_FILE, report_with_figures(folder)):
        try:
            return msgspec.json.decode(path.read_bytes(), type=StatedFigures)
        except OSError, msgspec.DecodeError:
            continue
    return None


def save_check(folder: Path, check: Check) -> None:
    """Replace an edition's latest check. Raises ``OSError``."""
    replace_durably(folder / CHECK_FILE, [msgspec.json.encode(check)])


def read_check(folder: Path) -> Check | None:
    """Return an edition's latest check, or None if it has had none."""
    try:
        return msgspec.json.decode((folder / CHECK_FILE).read_bytes(), type=Check)
    except OSError, msgspec.DecodeError:
        return None
