"""Apply a write to an item on the partition's leader: test its condition, make the change, and check limits (pure)."""

from cluster.api.expressions import binding
from cluster.api.expressions.updates import Update
from cluster.contract.store import ConditionFailed, InvalidWrite, Item, Table, WriteRequest, WriteResult
from cluster.model.attributes import check_depth, check_index_keys, key_attributes
from cluster.model.capacity import MAX_ITEM_BYTES, item_bytes
from cluster.model.errors import ApiError


def evaluate(request: WriteRequest, table: Table, old: Item | None) -> WriteResult:
    """Return the result of a write on the item ``old``, or raise ConditionFailed or InvalidWrite.

    The request router has already validated the request. ``old`` is not modified. This function implements
    :class:`cluster.contract.store.Evaluate`.
    """
    try:
        result = _apply_write(request, table, old)
        if table.indexes and result.new is not None:
            # Check only what changed: an invalid key written before the index existed must not block other updates.
            changed = {name: value for name, value in result.new.items() if not old or old.get(name) != value}
            check_index_keys(table, changed)
    except ApiError as error:
        raise InvalidWrite(error.message) from error
    return result


def _apply_write(request: WriteRequest, table: Table, old: Item | None) -> WriteResult:
    parameters = request.parameters
    condition = parameters.get(binding.CONDITION)
    if condition is not None:
        # The router has already enforced the limits on an expression's size, where they apply.
        tree = binding.parse(binding.CONDITION, condition, limited=False).tree
        if not tree.holds(old or {}, binding.scope_of(parameters)):
            raise ConditionFailed(old)
    if request.operation == "PutItem":
        return WriteResult(
            old=old, new=_check_size(parameters["Item"], "Item size has exceeded the maximum allowed size")
        )
    if request.operation == "DeleteItem":
        return WriteResult(old=old, new=None)
    return _apply_update(request, table, old)


def _apply_update(request: WriteRequest, table: Table, old: Item | None) -> WriteResult:
    parameters = request.parameters
    # An update of a missing item starts from just its key.
    before = old if old is not None else {key.name: parameters["Key"][key.name] for key in key_attributes(table)}
    text = parameters.get(binding.UPDATE)
    if text is None:
        return WriteResult(old=old, new=before)
    scope = binding.scope_of(parameters)
    update: Update = binding.parse(binding.UPDATE, text, limited=False).tree
    if old is None and update.only_removes:
        # Removing from a missing item does not create it (DynamoDB's API reference, AttributeValueUpdate).
        return WriteResult(old=None, new=None)
    new = update.apply(before, scope)
    # These are the top-level attributes that the update writes, in order and without duplicates.
    touched = dict.fromkeys(str(steps[0]) for steps in update.paths(scope))
    for name in touched:
        check_depth(new.get(name, {}))
    return WriteResult(
        old=old,
        new=_check_size(new, "Item size to update has exceeded the maximum allowed size"),
        updated=tuple(touched),
    )


def _check_size(item: Item, message: str) -> Item:
    if item_bytes(item) > MAX_ITEM_BYTES:
        raise InvalidWrite(message)
    return item
