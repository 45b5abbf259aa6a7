"""Sample attempts, and a helper that scans them for a fault's scope."""

import random

import numpy as np

from cfa.dynamodb.probes.scan import Explanation, ScopeScan
from cfa.statistics.cube import AttemptPath, Cube
from tests.cfa.world import ENDPOINTS, OPERATIONS, ZONES, leader, zone_of


def attempts(count: int, seed: int = 1) -> list[AttemptPath]:
    """Attempts of all canaries, evenly over everything."""
    rng = random.Random(seed)
    paths = []
    for _ in range(count):
        zone, partition, operation = rng.choice(ZONES), rng.randrange(9), rng.choice(OPERATIONS)
        router = f"{rng.choice(ZONES)}-router-{rng.choice((1, 2))}"
        led = operation != "eventual_read"
        node = leader(partition) if led else f"{zone_of(router)}-node-{partition // 3 % 3 + 1}"
        paths.append(
            AttemptPath(
                f"{zone}-canary-{rng.choice((1, 2))}",
                zone,
                rng.choice(ENDPOINTS),
                rng.choice(("fresh", "pooled")),
                str(operation),
                "canary",
                f"p{partition}",
                router,
                zone_of(router),
                node,
                zone_of(node),
                "2.1.0" if router in ("az1-router-1", "az3-router-2") else "2.0.0",
            )
        )
    return paths


def explain(failed: list[tuple[AttemptPath, bool]]) -> tuple[Cube, tuple[Explanation, ...]]:
    """The scan's answer."""
    cube = Cube("local")
    places = np.array([cube.path_index(path) for path, _ in failed], np.int32)
    unique, inverse = np.unique(places, return_inverse=True)
    bad = np.bincount(inverse, [int(f) for _, f in failed]).astype(np.int64)
    n = np.bincount(inverse).astype(np.int64)
    return cube, ScopeScan(cube, unique, bad, n, allowed=1e-4).explain()
