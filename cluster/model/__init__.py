"""Items, numbers, errors and the shapes of requests, as DynamoDB defines them."""
