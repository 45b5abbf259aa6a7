"""Query and Scan, which return one page of items from a table or an index (shell).

A page is read from the store, cut to 1 MB, filtered and projected. Long loops yield to other requests. A parallel scan
divides the *ring*, the range of the 64-bit hashes of partition keys, into equal segments.
"""

import asyncio
from dataclasses import dataclass
from typing import Any

from msgspec.structs import replace

from cluster.api.expressions import binding, keys
from cluster.api.expressions.projections import project
from cluster.api.operations import index_pages
from cluster.config.topology import key_hash
from cluster.contract.store import (
    Bounds,
    Index,
    IndexRange,
    Item,
    ItemKey,
    KeyAttribute,
    RangeAnswer,
    Table,
)
from cluster.indexes.entries import key_names, projected
from cluster.indexes.keys import ring_prefix
from cluster.model import capacity
from cluster.model.attributes import check_item, key_attributes, key_of, key_part
from cluster.model.call import Call
from cluster.model.errors import Invalid
from cluster.model.shapes import at_least_one, capacity_mode, checked_name, choice, constraint, table_name

_SELECT = ("SPECIFIC_ATTRIBUTES", "COUNT", "ALL_ATTRIBUTES", "ALL_PROJECTED_ATTRIBUTES")
_MAX_SEGMENTS = 1_000_000
_RING_SIZE = 2**64
_ITEMS_PER_YIELD = 256
_OPERANDS_PER_YIELD = 65_536
"""Bounds a filter's work between yields, estimated as the items times the request's names and values."""
_PAGE_BYTES = 1024 * 1024


@dataclass(frozen=True, slots=True)
class Page:
    """The paging parameters that queries and scans share."""

    name: str
    """The table's name."""
    mode: str
    """The value of ReturnConsumedCapacity."""
    select: str
    limit: int | None
    strong: bool
    bound: binding.Bound
    """The request's parsed expressions."""
    index: str | None

    def stops_early(self, found: RangeAnswer) -> bool:
        """Return whether the response needs a LastEvaluatedKey.

        A page that reaches its limit has one even if no item follows (API reference, Query, Limit).
        """
        return bool(found.items) and (found.more or len(found.items) == self.limit)


def _parse_page(parameters: dict[str, Any], *kinds: str) -> Page:
    """Validate the shared parameters. ``kinds`` names any expressions besides the filter and the projection."""
    name = table_name(parameters)
    index = None if parameters.get("IndexName") is None else checked_name(parameters["IndexName"], "IndexName")
    everything = "ALL_ATTRIBUTES" if index is None else "ALL_PROJECTED_ATTRIBUTES"
    default = everything if parameters.get(binding.PROJECTION) is None else "SPECIFIC_ATTRIBUTES"
    select = choice(parameters, "Select", _SELECT, default)
    if select == "ALL_PROJECTED_ATTRIBUTES" and index is None:
        raise Invalid(
            "One or more parameter values were invalid: ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName"
        )
    # ``default`` is SPECIFIC_ATTRIBUTES exactly if the request has a projection. Select must agree with that.
    if default == "SPECIFIC_ATTRIBUTES" and select != default:
        # Name the field that the client sent: the front end rewrites AttributesToGet as an expression.
        legacy = isinstance(parameters, binding.Rewritten) and binding.PROJECTION in parameters.generated
        field = "AttributesToGet" if legacy else binding.PROJECTION
        raise Invalid(f"Cannot specify the {field} when choosing to get {select}")
    if select == "SPECIFIC_ATTRIBUTES" and default != select:
        raise Invalid(
            "Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES"
        )
    limit = at_least_one(parameters, "Limit")
    bound = binding.bind(parameters, *kinds, binding.FILTER, binding.PROJECTION)
    return Page(name, capacity_mode(parameters), select, limit, parameters.get("ConsistentRead") is True, bound, index)


def _start_key(parameters: dict[str, Any], table: Table) -> ItemKey | None:
    given = parameters.get("ExclusiveStartKey")
    if given is None:
        return None
    try:
        return key_of(table, check_item(given))
    except Invalid as error:
        raise Invalid(f"The provided starting key is invalid: {error.message}") from error


async def query(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Return a page of the items that have one partition key."""
    page = _parse_page(parameters, binding.KEY_CONDITION)
    condition = page.bound.condition(binding.KEY_CONDITION)
    if condition is None:
        raise Invalid("Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.")
    forward = parameters.get("ScanIndexForward") is not False
    if page.index is not None:
        table, index = await index_pages.find(call, page.name, page.index)
        _refuse_keys_in_filter(parameters, page, index.keys)
        wanted = replace(keys.index_query_of(condition, page.bound.scope, table, index), forward=forward)
        return await _from_index(call, parameters, page, table, index, wanted=wanted)
    table = await call.find(page.name)
    _refuse_keys_in_filter(parameters, page, key_attributes(table))
    partition_key, bounds = keys.query_of(condition, page.bound.scope, table)
    start = _start_key(parameters, table)
    if start is not None and table.range_key is None:
        raise Invalid("The query can return at most one row and cannot be restarted")
    if start is not None and start.partition_key != partition_key:
        raise Invalid("The provided starting key is outside query boundaries based on provided conditions")
    if start is not None and not _within(start.sort_key, bounds):
        # AWS's message: github.com/aws/aws-sdk-js/issues/3283
        raise Invalid("The provided starting key does not match the range key predicate")
    found = await call.store.range(
        table,
        partition_key,
        bounds,
        strong=page.strong,
        forward=forward,
        limit=page.limit,
        after=None if start is None else start.sort_key,
    )
    answer = await _answer(call, page, table, await _first_megabyte(found))
    if table.range_key is None:
        # There is at most one item. A paginator would send its key back as a start key, which is refused above.
        answer.pop("LastEvaluatedKey", None)
    return answer


def _within(key: bytes, bounds: Bounds) -> bool:
    above = bounds.lower is None or key > bounds.lower or (key == bounds.lower and bounds.lower_inclusive)
    below = bounds.upper is None or key < bounds.upper or (key == bounds.upper and bounds.upper_inclusive)
    return above and below


def _filter_attributes(parameters: dict[str, Any], page: Page) -> set[str]:
    """Return the top-level attributes that the filter reads."""
    text = parameters.get(binding.FILTER)
    if text is None:
        return set()
    # ``tops`` has the first name of each path, which may be a #placeholder. The size limits were already checked.
    return {page.bound.scope.names.get(top, top) for top in binding.parse(binding.FILTER, text, limited=False).tops}


def _refuse_keys_in_filter(parameters: dict[str, Any], page: Page, attributes: tuple[KeyAttribute, ...]) -> None:
    filtered = _filter_attributes(parameters, page)
    for attribute in attributes:
        if attribute.name in filtered:
            raise Invalid(
                "Filter Expression can only contain non-primary key attributes: "
                f"Primary key attribute: {attribute.name}"
            )


async def scan(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Return a page of the whole table, or of one segment of it."""
    page = _parse_page(parameters)
    segment = _segment(parameters)
    if page.index is not None:
        table, index = await index_pages.find(call, page.name, page.index)
        lower, upper = map(ring_prefix, segment or (0, _RING_SIZE))
        return await _from_index(call, parameters, page, table, index, wanted=IndexRange(lower=lower, upper=upper))
    table = await call.find(page.name)
    start = _start_key(parameters, table)
    if segment is None:
        found = await call.store.scan(table, strong=page.strong, limit=page.limit, after=start)
    else:
        found = await _scan_segment(call, page, table, start, segment)
    return await _answer(call, page, table, await _first_megabyte(found))


async def _scan_segment(
    call: Call, page: Page, table: Table, start: ItemKey | None, segment: tuple[int, int]
) -> RangeAnswer:
    """Return a page with only the segment's items."""
    low, high = segment
    if start is not None and not low <= key_hash(start.partition_key) < high:
        raise Invalid(
            "The provided starting key is invalid: Invalid ExclusiveStartKey. Please use ExclusiveStartKey with correct Segment."
        )
    # Unlike ours, the store's segment includes its upper end.
    return await call.store.scan(table, strong=page.strong, limit=page.limit, after=start, segment=(low, high - 1))


def _segment(parameters: dict[str, Any]) -> tuple[int, int] | None:
    """Return the part ``[low, high)`` of the ring that a parallel scan's worker reads."""
    total, number = at_least_one(parameters, "TotalSegments", at_most=_MAX_SEGMENTS), parameters.get("Segment")
    if total is None and number is None:
        return None
    if total is None:
        raise Invalid(
            "The TotalSegments parameter is required but was not present in the request when Segment parameter is present"
        )
    if number is None:
        raise Invalid(
            "The Segment parameter is required but was not present in the request when parameter TotalSegments is present"
        )
    if number < 0:
        raise constraint(number, "Segment", "Member must have value greater than or equal to 0")
    if number >= total:
        raise Invalid(
            "The Segment parameter is zero-based and must be less than parameter TotalSegments: "
            f"Segment: {number} is not less than TotalSegments: {total}"
        )
    return number * _RING_SIZE // total, (number + 1) * _RING_SIZE // total


async def _first_megabyte(found: RangeAnswer) -> RangeAnswer:
    """Cut the page to 1 MB before any filter (API reference, Scan). Storage nodes stop only near that size."""
    size = 0
    for count, item in enumerate(found.items, 1):
        size += capacity.item_bytes(item)
        if size > _PAGE_BYTES:
            return RangeAnswer(items=found.items[: count - 1], more=True, via=found.via)
        if count % _ITEMS_PER_YIELD == 0:
            await asyncio.sleep(0)
    return found


async def _apply_filter(page: Page, items: tuple[Item, ...]) -> list[Item]:
    """Return the items that pass the filter. Yield regularly, so that a long page does not delay other requests."""
    condition = page.bound.condition(binding.FILTER)
    if condition is None:
        return list(items)
    kept: list[Item] = []
    operands = len(page.bound.scope.names) + len(page.bound.scope.values)
    step = min(_ITEMS_PER_YIELD, 1 + _OPERANDS_PER_YIELD // (1 + operands))  # legacy filters can be very long
    for first in range(0, len(items), step):
        kept += [item for item in items[first : first + step] if condition.holds(item, page.bound.scope)]
        await asyncio.sleep(0)
    return kept


def _items_and_counts(page: Page, kept: list[Item], scanned: int) -> dict[str, Any]:
    answer: dict[str, Any] = {"Count": len(kept), "ScannedCount": scanned}
    if page.select != "COUNT":
        paths = page.bound.projection
        answer["Items"] = kept if paths is None else [project(item, paths) for item in kept]
    return answer


async def _from_index(
    call: Call, parameters: dict[str, Any], page: Page, table: Table, index: Index, *, wanted: IndexRange
) -> dict[str, Any]:
    """Read a page of the index's key range ``wanted``, and build the response."""
    named = [str(steps[0]) for steps in page.bound.projection or ()]
    whole = index_pages.fetches(table, index, page.select, named, _filter_attributes(parameters, page))
    wanted = replace(wanted, limit=page.limit, strong=page.strong, whole=whole)
    wanted = index_pages.resumed(table, index, wanted, parameters.get("ExclusiveStartKey"))
    found = await _first_megabyte(await index_pages.read(call, table, index, wanted))
    call.via = found.via
    kept = await _apply_filter(page, found.items)
    if whole and page.select == "ALL_PROJECTED_ATTRIBUTES":
        # Whole items were fetched only for the filter. The client asked for just the index's attributes.
        kept = [projected(table, index, item) for item in kept]
    answer = _items_and_counts(page, kept, len(found.items))
    if page.stops_early(found):
        answer["LastEvaluatedKey"] = {name: found.items[-1][name] for name in key_names(table, index)}
    if page.mode != "NONE":
        answer["ConsumedCapacity"] = index_pages.consumed(table, index, wanted, found.items, page.mode)
    return answer


async def _answer(call: Call, page: Page, table: Table, found: RangeAnswer) -> dict[str, Any]:
    call.via = found.via
    answer = _items_and_counts(page, await _apply_filter(page, found.items), len(found.items))
    if page.stops_early(found):
        answer["LastEvaluatedKey"] = key_part(table, found.items[-1])
    if page.mode != "NONE":
        size = sum(map(capacity.item_bytes, found.items))
        answer["ConsumedCapacity"] = capacity.consumed(
            page.name, capacity.read_units(size, strong=page.strong), page.mode
        )
    return answer
