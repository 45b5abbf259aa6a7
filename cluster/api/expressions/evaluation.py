"""Apply a write to an item on the leader: its condition, its update and the limits (pure)."""

from cluster.api.expressions import binding
from cluster.api.expressions.updates import Update
from cluster.contract.store import ConditionFailed, InvalidWrite, Item, Table, WriteRequest, WriteResult
from cluster.model.attributes import check_depth, check_index_keys, key_attributes
from cluster.model.capacity import MAX_ITEM_BYTES, item_bytes
from cluster.model.errors import ApiError


def evaluate(request: WriteRequest, table: Table, old: Item | None) -> WriteResult:
    """The result of ``request`` (checked by the front) on ``old``; raises ConditionFailed or InvalidWrite.

    ``old`` is left as it is. Satisfies :class:`cluster.contract.store.Evaluate`.
    """
    try:
        result = _evaluated(request, table, old)
        if table.indexes and result.new is not None:
            # An invalid key from before the index does not block updates of other attributes.
            check_index_keys(
                table, {name: value for name, value in result.new.items() if not old or old.get(name) != value}
            )
    except ApiError as error:
        raise InvalidWrite(error.message) from error
    return result


def _evaluated(request: WriteRequest, table: Table, old: Item | None) -> WriteResult:
    parameters = request.parameters
    condition = parameters.get(binding.CONDITION)
    if condition is not None:
        tree = binding.parse(binding.CONDITION, condition, limited=False).tree
        if not tree.holds(old or {}, binding.scope_of(parameters)):
            raise ConditionFailed(old)
    if request.operation == "PutItem":
        return WriteResult(old=old, new=_fitting(parameters["Item"], "Item size has exceeded the maximum allowed size"))
    if request.operation == "DeleteItem":
        return WriteResult(old=old, new=None)
    return _updated(request, table, old)


def _updated(request: WriteRequest, table: Table, old: Item | None) -> WriteResult:
    parameters = request.parameters
    before = old if old is not None else {a.name: parameters["Key"][a.name] for a in key_attributes(table)}
    text = parameters.get(binding.UPDATE)
    if text is None:
        return WriteResult(old=old, new=before)
    scope = binding.scope_of(parameters)
    update: Update = binding.parse(binding.UPDATE, text, limited=False).tree
    if old is None and update.only_removes:  # "Nothing happens" (API reference, AttributeValueUpdate)
        return WriteResult(old=None, new=None)
    new = update.apply(before, scope)
    touched = dict.fromkeys(str(steps[0]) for steps in update.paths(scope))
    for name in touched:
        check_depth(new.get(name, {}))
    return WriteResult(
        old=old,
        new=_fitting(new, "Item size to update has exceeded the maximum allowed size"),
        updated=tuple(touched),
    )


def _fitting(item: Item, complaint: str) -> Item:
    if item_bytes(item) > MAX_ITEM_BYTES:
        raise InvalidWrite(complaint)
    return item
