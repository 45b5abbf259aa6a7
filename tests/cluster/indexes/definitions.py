"""Index definitions and paging for boto3."""


def schema(hashes, ranges):
    roles = (("HASH", hashes), ("RANGE", ranges))
    return [{"AttributeName": name, "KeyType": role} for role, names in roles for name in names.split()]


def defined(names):
    return [{"AttributeName": name, "AttributeType": "N" if name == "score" else "S"} for name in names.split()]


def index(name, hashes, ranges="", kind="ALL", **projection):
    return {
        "IndexName": name,
        "KeySchema": schema(hashes, ranges),
        "Projection": {"ProjectionType": kind, **projection},
    }


PLAIN = {"KeySchema": schema("pk", "sk"), "AttributeDefinitions": defined("pk sk"), "BillingMode": "PAY_PER_REQUEST"}


def paged(call, **parameters):
    page = call(**parameters)
    if "LastEvaluatedKey" not in page:
        return page["Items"]
    assert page["ScannedCount"] == parameters.get("Limit", page["ScannedCount"])
    return page["Items"] + paged(call, **parameters | {"ExclusiveStartKey": page["LastEvaluatedKey"]})
