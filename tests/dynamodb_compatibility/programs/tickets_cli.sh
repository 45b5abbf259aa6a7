#!/usr/bin/env bash
# A deployment script with the AWS CLI: a protected table with an index, tags and a time to live.
set -euo pipefail
table=(--table-name tickets --output text)

arn=$(aws dynamodb create-table "${table[@]}" --billing-mode PAY_PER_REQUEST --deletion-protection-enabled \
    --attribute-definitions AttributeName=id,AttributeType=N AttributeName=queue,AttributeType=S \
    --key-schema AttributeName=id,KeyType=HASH --tags Key=team,Value=support \
    --global-secondary-indexes 'IndexName=by-queue,Projection={ProjectionType=ALL},KeySchema=[{AttributeName=queue,KeyType=HASH},{AttributeName=id,KeyType=RANGE}]' \
    --query TableDescription.TableArn)
aws dynamodb wait table-exists "${table[@]}"
aws dynamodb transact-write-items --output text --transact-items '[
    {"Put": {"TableName": "tickets", "Item": {"id": {"N": "10"}, "queue": {"S": "open"}, "title": {"S": "printer"}}}},
    {"Put": {"TableName": "tickets", "Item": {"id": {"N": "9"}, "queue": {"S": "open"}, "title": {"S": "login"}}}}]'
aws dynamodb update-time-to-live "${table[@]}" --time-to-live-specification Enabled=true,AttributeName=expires \
    --query TimeToLiveSpecification.AttributeName
aws dynamodb list-tags-of-resource --resource-arn "$arn" --query 'Tags[].Value' --output text
aws dynamodb query "${table[@]}" --index-name by-queue --page-size 1 --query 'Items[].title.S' \
    --key-condition-expression 'queue = :q' --expression-attribute-values '{":q": {"S": "open"}}'

(aws dynamodb delete-table "${table[@]}" 2>&1 || true) | grep -o ValidationException
aws dynamodb update-table "${table[@]}" --no-deletion-protection-enabled --query TableDescription.DeletionProtectionEnabled
aws dynamodb delete-table "${table[@]}" --query TableDescription.TableName
