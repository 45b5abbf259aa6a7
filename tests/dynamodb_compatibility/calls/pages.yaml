peer: dynalite
calls:
  CreateTable for pages: {KeySchema: [pk, sk], AttributeDefinitions: {pk: S, sk: N}, BillingMode: PAY_PER_REQUEST}
  BatchWriteItem of numbers:
    RequestItems:
      pages:
        - PutRequest: {Item: {pk: a, sk: -100}}
        - PutRequest: {Item: {pk: a, sk: -105, v: 1}}
        - PutRequest: {Item: {pk: a, sk: -120}}
        - PutRequest: {Item: {pk: a, sk: -1}}
        - PutRequest: {Item: {pk: a, sk: -1.01}}
        - PutRequest: {Item: {pk: a, sk: 0, v: 1}}
        - PutRequest: {Item: {pk: a, sk: 0.001}}
        - PutRequest: {Item: {pk: a, sk: 2}}
        - PutRequest: {Item: {pk: a, sk: 10, v: 1}}
        - PutRequest: {Item: {pk: a, sk: {N: "1e100"}}}
        - PutRequest: {Item: {pk: a, sk: {N: "-1e-100"}}}
        - PutRequest: {Item: {pk: b, sk: 1}}
        - PutRequest: {Item: {pk: c, sk: 1}}
  Query in number order: &all {KeyConditionExpression: "pk = :p", Values: {p: a}}
  Query backwards: {<<: *all, ScanIndexForward: false}
  Query counting: {<<: *all, Select: COUNT}
  Query with a projection: {<<: *all, ProjectionExpression: v}
  Query with capacity: {<<: *all, ConsistentRead: true, ReturnConsumedCapacity: TOTAL}
  Query page by page: {<<: *all, Limit: 4, AllPages: true}
  Query backwards page by page: {<<: *all, Limit: 4, ScanIndexForward: false, AllPages: true}
  Query with a filter page by page: {<<: *all, Limit: 2, FilterExpression: attribute_exists(v), AllPages: true}
  Query whose limit is the last item: {<<: *all, Limit: 11}
  Query from a key that is missing: {<<: *all, ExclusiveStartKey: {pk: a, sk: 1}}
  Query refuses half a start key: {<<: *all, ExclusiveStartKey: {pk: a}}
  Query refuses a start in another partition: {<<: *all, ExclusiveStartKey: {pk: b, sk: 1}}
  Query refuses a limit of zero: {<<: *all, Limit: 0}
  Query refuses a filter on the key: {<<: *all, FilterExpression: attribute_exists(sk)}
  Query below a negative number: {KeyConditionExpression: "pk = :p AND sk < :v", Values: {p: a, v: -100}}
  Query from a negative number: {KeyConditionExpression: "pk = :p AND sk >= :v", Values: {p: a, v: -100}}
  Query up to zero: {KeyConditionExpression: "pk = :p AND sk <= :v", Values: {p: a, v: 0}}
  Query with the value first: {KeyConditionExpression: ":v < sk AND pk = :p", Values: {p: a, v: 2}}
  Query of one key: {KeyConditionExpression: "(pk = :p) AND (sk = :v)", Values: {p: a, v: {N: "1e1"}}}
  Query across zero: {KeyConditionExpression: "pk = :p AND sk BETWEEN :a AND :b", Values: {p: a, a: -1, b: 2}}
  Query of an empty partition: {KeyConditionExpression: "pk = :p", Values: {p: nope}}
  Query refuses a start outside the range: {KeyConditionExpression: "pk = :p AND sk > :v", Values: {p: a, v: 0}, ExclusiveStartKey: {pk: a, sk: -100}}
  Query refuses no partition key: {KeyConditionExpression: "sk = :v", Values: {v: 1}}
  Query refuses a range of partitions: {KeyConditionExpression: "pk > :p", Values: {p: a}}
  Query refuses OR: {KeyConditionExpression: "pk = :p OR sk = :v", Values: {p: a, v: 1}}
  Query refuses another attribute: {KeyConditionExpression: "pk = :p AND v = :v", Values: {p: a, v: 1}}
  Query refuses a key of the wrong type: {KeyConditionExpression: "pk = :p", Values: {p: 1}}
  Query refuses no condition: {}
  Scan page by page: {Limit: 3, AllPages: true}
  Scan counting: {Select: COUNT, FilterExpression: attribute_exists(v)}
  Scan of the only segment: {Segment: 0, TotalSegments: 1}
  Scan refuses a segment too many: {Segment: 2, TotalSegments: 2}
  Scan refuses a segment without a total: {Segment: 0}
  PutItem of a first 360 KB: {Item: {pk: large, sk: 1, v: &large !repeat [x, 360000]}}
  PutItem of a second 360 KB: {Item: {pk: large, sk: 2, v: *large}}
  PutItem of a third 360 KB: {Item: {pk: large, sk: 3, v: *large}}
  Query of more than 1 MB: {KeyConditionExpression: "pk = :p", Values: {p: large}, Select: COUNT}

  CreateTable for texts: {TableName: texts, KeySchema: [pk, sk], AttributeDefinitions: {pk: N, sk: S}, BillingMode: PAY_PER_REQUEST}
  BatchWriteItem of texts:
    RequestItems:
      texts:
        - PutRequest: {Item: {pk: 1, sk: a}}
        - PutRequest: {Item: {pk: 1, sk: B}}
        - PutRequest: {Item: {pk: 1, sk: ab}}
        - PutRequest: {Item: {pk: 1, sk: é}}
        - PutRequest: {Item: {pk: 1, sk: "～"}}
        - PutRequest: {Item: {pk: 1, sk: "😀"}}
  Query of texts in order: {KeyConditionExpression: "pk = :p", Values: {p: 1}, TableName: texts}
  Query of texts by prefix: {KeyConditionExpression: "pk = :p AND begins_with(sk, :v)", Values: {p: 1, v: a}, TableName: texts}

  CreateTable for bytes: {TableName: bytes, KeySchema: [pk, sk], AttributeDefinitions: {pk: N, sk: B}, BillingMode: PAY_PER_REQUEST}
  BatchWriteItem of bytes:
    RequestItems:
      bytes:
        - PutRequest: {Item: {pk: 1, sk: {B: AA==}}}
        - PutRequest: {Item: {pk: 1, sk: {B: AAA=}}}
        - PutRequest: {Item: {pk: 1, sk: {B: fw==}}}
        - PutRequest: {Item: {pk: 1, sk: {B: gA==}}}
        - PutRequest: {Item: {pk: 1, sk: {B: /w==}}}
        - PutRequest: {Item: {pk: 1, sk: {B: //8=}}}
  Query of bytes in order: {KeyConditionExpression: "pk = :p", Values: {p: 1}, TableName: bytes}
  Query of bytes by prefix: {KeyConditionExpression: "pk = :p AND begins_with(sk, :v)", Values: {p: 1, v: {B: /w==}}, TableName: bytes}
