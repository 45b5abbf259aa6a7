"""The scan names the exact scope of a fault, among zones, endpoints, operations, tables and partitions."""

import numpy as np
import pytest

from cfa.dynamodb.probes.scan import ScopeScan
from cfa.statistics.cube import AttemptPath, Cube, scope_of
from tests.cfa.localization_cases import BACKGROUND, CELLS, VALUES, WRITE, Setting, cases


def path_of(cell):
    value = {name: str(int(values[cell])) for name, values in VALUES.items()}
    return AttemptPath(
        host="0",
        observer_zone="0",
        check=value["endpoint"],
        connection="pooled",
        operation="write" if value["op"] == str(WRITE) else "strong_read",
        resource=value["table"],
        partition=value["partition"],
        address=None,
        address_zone=value["az"],
        node=None,
        node_zone=None,
    )


def scope_named_by(explanation, cube):
    named = scope_of(cube.nodes[explanation.node])
    values = {"az" if name == "zone" else name: int(value) for name, value in named.items() if name != "region"}
    if explanation.side is not None:
        values["op"] = int(explanation.side == "write")
    return frozenset(values.items())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setting", "least_f1"),
    [
        (Setting(faults=1, share=1.0, samples=5), 0.95),
        (Setting(faults=1, share=0.05, samples=10), 0.95),
        (Setting(faults=2, share=1.0, samples=10), 0.93),
    ],
)
def test_exact_scopes(setting, least_f1):
    cube = Cube("all")
    paths = np.array([cube.path_index(path_of(cell)) for cell in range(CELLS)], np.int32)
    hits = mistakes = 0
    for case in cases(setting, 180, 7):
        seen = np.flatnonzero(case.attempts)
        scan = ScopeScan(cube, paths[seen], case.failures[seen], case.attempts[seen], allowed=BACKGROUND)
        named = {scope_named_by(explanation, cube) for explanation in scan.explain()}
        hits += len(case.causes & named)
        mistakes += len(case.causes ^ named)
    assert 2 * hits / (2 * hits + mistakes) >= least_f1
