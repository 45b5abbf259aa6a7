"""The throughput limits that admission control enforces, and the reasons for throttling a request (pure).

Source of the reasons: the shape ThrottlingReason in botocore's dynamodb/2012-08-10/service-2.json.
"""

from enum import StrEnum
from typing import Literal

import msgspec

from cluster.contract.store import ErrorKind, StoreError, Via

Access = Literal["Read", "Write"]


class Cause(StrEnum):
    """The kind of limit that was exceeded."""

    PROVISIONED = "ProvisionedThroughputExceeded"
    KEY_RANGE = "KeyRangeThroughputExceeded"
    MAX_ON_DEMAND = "MaxOnDemandThroughputExceeded"
    ACCOUNT = "AccountLimitExceeded"


class Limit(msgspec.Struct, frozen=True, array_like=True):
    """The settings of a token bucket for the reads or writes of a table, or of its global ``index``.

    ``index`` is empty for the table itself. The rate, in capacity units a second, starts at ``initial``, and for an
    on-demand table can grow to ``most``. A request that is throttled at ``most`` is given ``cause`` as the reason.

    Unused units are saved for ``burst_seconds``. Changed settings make a new bucket, which starts full.
    """

    table_id: str
    index: str
    access: Access
    cause: Cause
    initial: float
    most: float
    burst_seconds: float


class Throttled(StoreError):
    """A request exceeded a limit, and nothing was done."""

    def __init__(
        self, table: str, access: Access, cause: Cause = Cause.KEY_RANGE, *, index: str = "", via: Via | None = None
    ) -> None:
        self.table, self.index, self.cause = table, index, cause
        self.reason = f"{'Index' if index else 'Table'}{access}{cause}"
        super().__init__(ErrorKind.THROTTLED, self.reason, via=via)
