"""A bank with boto3: transfers from several threads, statements from an index, and a migration."""

import time
from concurrent.futures import ThreadPoolExecutor

import boto3
from boto3.dynamodb.conditions import Key

dynamodb = boto3.resource("dynamodb")
client = dynamodb.meta.client


def create(name):
    table = dynamodb.create_table(
        TableName=name,
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    table.wait_until_exists()
    return table


def pay(number):
    change = {"TableName": "accounts", "ExpressionAttributeValues": {":amount": 30}}
    debit = {"UpdateExpression": "SET balance = balance - :amount", "ConditionExpression": "balance >= :amount"}
    actions = [
        {"Update": {"Key": {"id": "buyer"}, **debit, **change}},
        {"Update": {"Key": {"id": "seller"}, "UpdateExpression": "ADD balance :amount", **change}},
        {"Put": {"TableName": "payments", "Item": {"id": f"p{number}", "payer": "buyer", "amount": 30}}},
    ]
    while True:
        try:
            client.transact_write_items(TransactItems=actions)
        except client.exceptions.TransactionCanceledException as error:
            if error.response["CancellationReasons"][0]["Code"] == "ConditionalCheckFailed":
                return "declined"
            time.sleep(0.02 * (1 + number))  # a conflict with another payment
        else:
            return "paid"


accounts, payments = create("accounts"), create("payments")
with accounts.batch_writer() as batch:
    batch.put_item({"id": "buyer", "balance": 100})
    batch.put_item({"id": "seller", "balance": 0})

with ThreadPoolExecutor() as threads:
    print("payments:", *sorted(threads.map(pay, range(5))))
reads = [{"Get": {"TableName": "accounts", "Key": {"id": name}}} for name in ("buyer", "seller")]
print("balances:", *(read["Item"]["balance"] for read in client.transact_get_items(TransactItems=reads)["Responses"]))

index = {
    "IndexName": "by-payer",
    "KeySchema": [{"AttributeName": "payer", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}
payments.update(
    AttributeDefinitions=[{"AttributeName": "payer", "AttributeType": "S"}],
    GlobalSecondaryIndexUpdates=[{"Create": index}],
)
while payments.global_secondary_indexes[0]["IndexStatus"] != "ACTIVE":
    time.sleep(0.1)
    payments.reload()
pages = client.get_paginator("query").paginate(
    TableName="payments", IndexName="by-payer", KeyConditionExpression=Key("payer").eq("buyer"), Limit=2
)
print("statement:", *(item["amount"] for page in pages for item in page["Items"]))

for table in (accounts, payments):
    table.delete()
    table.wait_until_not_exists()
