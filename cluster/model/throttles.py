"""Convert an internal throttling error into the error that DynamoDB would return (pure).

Source: botocore's service-2.json, in which ThrottlingException has ``throttlingReasons``, and the other errors have
``ThrottlingReasons``.
"""

from cluster.contract.admission import Cause, Throttled
from cluster.model.errors import ApiError

_MAXIMUM = "Throughput exceeds the maximum OnDemandThroughput configured on table or index"
_INDEX = (
    "The level of configured provisioned throughput for one or more global secondary indexes of the table was exceeded. "
    "Consider increasing your provisioning level for the under-provisioned global secondary indexes with the UpdateTable API."
)
_KEY_RANGE = (
    "Throughput exceeds the current capacity of your table or index. "
    "Retry with backoff, and spread the requests over more partition keys."
)


def throttle_error(throttle: Throttled, table_arn: str) -> ApiError:
    """Return the API error, which names the reason and the throttled table or index."""
    resource = f"{table_arn}/index/{throttle.index}" if throttle.index else table_arn
    reasons = [{"reason": throttle.reason, "resource": resource}]
    if throttle.cause is Cause.MAX_ON_DEMAND:
        return ApiError("ThrottlingException", _MAXIMUM, extra={"throttlingReasons": reasons})
    extra = {"ThrottlingReasons": reasons}
    if throttle.cause is Cause.ACCOUNT:
        return ApiError("RequestLimitExceeded", extra=extra)
    if throttle.cause is Cause.KEY_RANGE:
        return ApiError("ProvisionedThroughputExceededException", _KEY_RANGE, extra=extra)
    return ApiError("ProvisionedThroughputExceededException", _INDEX if throttle.index else "", extra=extra)
