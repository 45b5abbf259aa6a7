"""A table's settings: how CreateTable and UpdateTable give them, and how DescribeTable shows them (pure).

Source: DynamoDB's API reference, the page of each operation and of each field's type.
"""

from typing import Any

from msgspec.structs import replace

from cluster.contract.store import Index, Table, TableOptions
from cluster.model import tags
from cluster.model.call import Call
from cluster.model.errors import Invalid
from cluster.model.shapes import Shape, check_shape, choice, constraint

SHAPE: Shape = {
    "ProvisionedThroughput": dict,
    "BillingMode": str,
    "StreamSpecification": dict,
    "SSESpecification": dict,
    "TableClass": str,
    "DeletionProtectionEnabled": bool,
    "OnDemandThroughput": dict,
    "WarmThroughput": dict,
}
_INVALID = "One or more parameter values were invalid: "
_MODES = ("PROVISIONED", "PAY_PER_REQUEST")
_CLASSES = ("STANDARD", "STANDARD_INFREQUENT_ACCESS")
UNITS = {
    "ProvisionedThroughput": ("ReadCapacityUnits", "WriteCapacityUnits"),
    "OnDemandThroughput": ("MaxReadRequestUnits", "MaxWriteRequestUnits"),
    "WarmThroughput": ("ReadUnitsPerSecond", "WriteUnitsPerSecond"),
}
NO_LIMIT = -1
_MAX_LONG = 2**63 - 1
_ON_DEMAND_WARM_UNITS = (12_000, 4_000)
"""The least warm throughput of an on-demand table: the read and write units a second that it can serve at once."""
_MAX_POLICY_BYTES = 20 * 1024
_MAX_KMS_KEY = 2048
_DAY_SECONDS = 86_400
_NOT_SERVED = {
    "ReplicaUpdates": "API for changing global tables; configure them in cluster.tables",
    "MultiRegionConsistency": "API for changing global tables; configure them in cluster.tables",
    "GlobalTableWitnessUpdates": "API for changing global tables; configure them in cluster.tables",
    "GlobalTableSettingsReplicationMode": "API for changing global tables; configure them in cluster.tables",
    "DisassociationProtectionEnabled": "API for changing global tables; configure them in cluster.tables",
    "VectorIndexUpdates": "vector indexes",
}


def created(table: Table, parameters: dict[str, Any]) -> Table:
    """Return a new table with the settings of its CreateTable."""
    if (parameters.get("StreamSpecification") or {}).get("StreamEnabled"):
        raise Invalid(f"{_INVALID}StreamSpecification: this store has no streams")
    mode = choice(parameters, "BillingMode", _MODES, "PROVISIONED")
    reads, writes = throughput(parameters, mode)
    policy = parameters.get("ResourcePolicy") or None
    if policy and len(policy.encode()) > _MAX_POLICY_BYTES:
        raise Invalid(f"{_INVALID}ResourcePolicy is larger than {_MAX_POLICY_BYTES} bytes")
    options = TableOptions(tags=tags.added((), parameters.get("Tags") or []), policy=policy)
    table = replace(table, billing_mode=mode, read_units=reads, write_units=writes, options=options)
    return _with_options(table, parameters)


def check_update(parameters: dict[str, Any]) -> None:
    """Refuse an UpdateTable that is wrong for any table."""
    for field, what in _NOT_SERVED.items():
        if parameters.get(field):
            raise Invalid(f"{_INVALID}{field}: this store has no {what}")
    if parameters.get("StreamSpecification"):
        raise Invalid(f"{_INVALID}StreamSpecification: this store has no streams")
    fields = (*SHAPE, "GlobalSecondaryIndexUpdates")
    if all(parameters.get(field) in (None, [], {}) for field in fields):
        raise Invalid(f"At least one of {', '.join(fields)} is required")
    if parameters.get("ProvisionedThroughput") is not None:
        throughput(parameters, choice(parameters, "BillingMode", _MODES, "PROVISIONED"))


def updated(table: Table, parameters: dict[str, Any], at: float) -> Table:
    """Return the table with the settings of an UpdateTable.

    Any change, except to deletion protection, sets ``updated_at``, so that the table briefly shows as UPDATING.
    """
    new = _with_options(_with_capacity(table, parameters, at), parameters)
    if parameters.get("OnDemandThroughput") and new.billing_mode == "PROVISIONED":
        raise Invalid(f"{_INVALID}OnDemandThroughput cannot be specified when BillingMode is PROVISIONED")
    if parameters.get("SSESpecification") and new.options.kms_key == table.options.kms_key:
        raise Invalid(
            f"{_INVALID}Table is already encrypted {'with this key' if new.options.kms_key else 'by default'}"
        )
    warm = warm_units(table)
    if any(after < before for before, after in zip(warm, given_units(parameters, "WarmThroughput", warm), strict=True)):
        raise Invalid(f"{_INVALID}Decreasing WarmThroughput is not supported")
    if new.options.table_class != table.options.table_class:
        new = with_option(new, class_changed_at=at)
    if replace(new, deletion_protection=table.deletion_protection) == table:
        return new
    return replace(new, updated_at=at)


def with_option(table: Table, **changes: Any) -> Table:
    """Return the table with some of its options changed."""
    return replace(table, options=replace(table.options, **changes))


def throughput(parameters: dict[str, Any], mode: str) -> tuple[int, int]:
    """Return the provisioned read and write units, which must suit the billing mode."""
    if mode == "PAY_PER_REQUEST":
        if parameters.get("ProvisionedThroughput"):
            raise Invalid(
                f"{_INVALID}Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST"
            )
        return 0, 0
    units = given_units(parameters, "ProvisionedThroughput", (0, 0))
    if not all(units):
        raise Invalid(
            f"{_INVALID}ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED"
        )
    return units


def given_units(parameters: dict[str, Any], field: str, before: tuple[int, int]) -> tuple[int, int]:
    """Return the read and write units in ``field``; one that is left out stays as ``before``."""
    given = parameters.get(field) or {}
    reads, writes = UNITS[field]
    check_shape(given, {reads: int, writes: int})
    for name in (reads, writes):
        units = given.get(name)
        if units is not None and not 1 <= units <= _MAX_LONG and (field, units) != ("OnDemandThroughput", NO_LIMIT):
            bound = "greater than or equal to 1" if units < 1 else f"less than or equal to {_MAX_LONG}"
            raise constraint(units, f"{field}.{name[0].lower()}{name[1:]}", f"Member must have value {bound}")
    return given.get(reads) or before[0], given.get(writes) or before[1]


def _with_capacity(table: Table, parameters: dict[str, Any], at: float) -> Table:
    if parameters.get("BillingMode") is None and parameters.get("ProvisionedThroughput") is None:
        return table
    mode = choice(parameters, "BillingMode", _MODES, table.billing_mode)
    reads, writes = throughput(parameters, mode)
    new = replace(table, billing_mode=mode, read_units=reads, write_units=writes)
    if new == table:
        # Repeating the current provisioned units is an error, unless the request also updates an index.
        if mode == "PAY_PER_REQUEST" or parameters.get("GlobalSecondaryIndexUpdates"):
            return table
        raise Invalid(
            "The provisioned throughput for the table will not change. The requested value equals the current value. "
            f"Current ReadCapacityUnits provisioned for the table: {reads}. Requested ReadCapacityUnits: {reads}. "
            f"Current WriteCapacityUnits provisioned for the table: {writes}. Requested WriteCapacityUnits: {writes}."
        )
    # Warm throughput stays at its peak (developer guide, "Understanding DynamoDB warm throughput in different scenarios").
    indexes = tuple(each if each.local else replace(each, warm_units=warm_units(table, each)) for each in table.indexes)
    new = with_option(replace(new, indexes=indexes), warm_units=warm_units(table))
    if mode == "PAY_PER_REQUEST":
        return with_option(new, on_demand_since=at)
    if reads > table.read_units or writes > table.write_units:
        new = with_option(new, increased_at=at)
    if reads < table.read_units or writes < table.write_units:
        new = with_option(new, decreased_at=at, decreases=_decreases_today(table.options, at) + 1)
    return with_option(new, on_demand_since=_on_demand_since(table), on_demand_limits=None)


def _with_options(table: Table, parameters: dict[str, Any]) -> Table:
    if (protected := parameters.get("DeletionProtectionEnabled")) is not None:
        table = replace(table, deletion_protection=protected)
    if table_class := choice(parameters, "TableClass", _CLASSES, ""):
        table = with_option(table, table_class=table_class)
    if encryption := parameters.get("SSESpecification"):
        check_shape(encryption, {"Enabled": bool, "SSEType": str, "KMSMasterKeyId": str})
        # The type is only validated. DescribeTable always shows KMS.
        choice(encryption, "SSEType", ("AES256", "KMS"), "KMS")
        key = encryption.get("KMSMasterKeyId") or "alias/aws/dynamodb"
        if len(key) > _MAX_KMS_KEY:
            raise Invalid(f"{_INVALID}KMSMasterKeyId is longer than {_MAX_KMS_KEY} characters")
        table = with_option(table, kms_key=key if encryption.get("Enabled") else None)
    if parameters.get("OnDemandThroughput"):
        before = table.options.on_demand_limits or (NO_LIMIT, NO_LIMIT)
        table = with_option(table, on_demand_limits=given_units(parameters, "OnDemandThroughput", before))
    if parameters.get("WarmThroughput"):
        table = with_option(table, warm_units=given_units(parameters, "WarmThroughput", warm_units(table)))
    return table


def warm_units(table: Table, index: Index | None = None) -> tuple[int, int]:
    """Return the WarmThroughput of the table, or of one of its indexes, as read and write units.

    Each is the highest of the recorded value, the billing mode's default and the provisioned units.
    """
    default = _ON_DEMAND_WARM_UNITS if table.billing_mode == "PAY_PER_REQUEST" else (0, 0)
    reads, writes = (index or table.options).warm_units or default
    default_reads, default_writes = default
    provisioned = index or table
    return max(reads, default_reads, provisioned.read_units), max(writes, default_writes, provisioned.write_units)


def _on_demand_since(table: Table) -> float | None:
    """Return when the table last became on-demand, or None if it never was."""
    return table.options.on_demand_since or (table.created_at if table.billing_mode == "PAY_PER_REQUEST" else None)


def _decreases_today(options: TableOptions, at: float) -> int:
    return options.decreases if (options.decreased_at or 0) // _DAY_SECONDS == at // _DAY_SECONDS else 0


def described(call: Call, table: Table) -> dict[str, Any]:
    """Return the settings' part of a TableDescription."""
    options = table.options
    shown: dict[str, Any] = {"DeletionProtectionEnabled": table.deletion_protection}
    for field, units in (
        ("ProvisionedThroughput", (table.read_units, table.write_units)),
        ("OnDemandThroughput", options.on_demand_limits),
        ("WarmThroughput", warm_units(table)),
    ):
        if units is not None:
            shown[field] = dict(zip(UNITS[field], units, strict=True))
    shown["WarmThroughput"]["Status"] = table.status
    shown["ProvisionedThroughput"] |= {
        "NumberOfDecreasesToday": _decreases_today(options, call.now()),
        **_times(LastIncreaseDateTime=options.increased_at, LastDecreaseDateTime=options.decreased_at),
    }
    if since := _times(LastUpdateToPayPerRequestDateTime=_on_demand_since(table)):
        shown["BillingModeSummary"] = {"BillingMode": table.billing_mode, **since}
    if options.table_class:
        changed = _times(LastUpdateDateTime=options.class_changed_at)
        shown["TableClassSummary"] = {"TableClass": options.table_class, **changed}
    if key := options.kms_key:
        resource = key if key.startswith("alias/") else f"key/{key}"
        arn = key if key.startswith("arn:") else f"arn:aws:kms:{call.region}:{call.account}:{resource}"
        shown["SSEDescription"] = {"Status": "ENABLED", "SSEType": "KMS", "KMSMasterKeyArn": arn}
    return shown


def _times(**times: float | None) -> dict[str, float]:
    return {name: round(at, 3) for name, at in times.items() if at is not None}
