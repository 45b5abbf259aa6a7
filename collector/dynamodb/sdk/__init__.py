"""Count what AWS SDKs ask of DynamoDB: by their client-side monitoring (CSM), or by a hook in botocore."""
