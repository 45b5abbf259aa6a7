"""Say how much a reader of totals needs to know about the parts of services, such as their tenants (pure).

A week of 10,000 tenants is 40 million sums, of which each reader needs only a few.
"""

from typing import Literal

from fivenines_core.model.resources import owner_of
from fivenines_core.wire.part import SUM_OF_PARTS, Part

PartDetail = Literal["all", "large", "failing", "summed"]
"""What the ledger may leave out. The Parquet files always give ``all``, which readers accept.

* ``all``: nothing.
* ``large``: a service with more than ``MAX_SEPARATE_PARTS`` has its small parts added up, under :func:`small_parts_of`.
* ``failing``: only the parts are needed, in the intervals in which they have a failure, or only left-out requests.
* ``summed``: only the parts are needed, each with its sum over the whole time.

The last two are for the kind ``tables``.
"""

MAX_SEPARATE_PARTS = 201
"""The default of ``parts_max``, and ``other``."""


def small_parts_of(resource: str) -> str:
    """Return the name for the sum of a service's small parts: ``shop/`` for ``shop/acme``."""
    return str(Part(owner_of(resource), SUM_OF_PARTS))
