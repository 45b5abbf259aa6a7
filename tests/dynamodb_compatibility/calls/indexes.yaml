peer: dynalite
calls:
  CreateTable with indexes:
    KeySchema: [pk, sk]
    AttributeDefinitions: {pk: S, sk: N, team: S, score: N}
    BillingMode: PAY_PER_REQUEST
    GlobalSecondaryIndexes:
      - {IndexName: whole, KeySchema: [team, score], Projection: {ProjectionType: ALL}}
      - &keys {IndexName: keys, KeySchema: [team], Projection: {ProjectionType: KEYS_ONLY}}
      - {IndexName: inverted, KeySchema: [sk, pk], Projection: {ProjectionType: INCLUDE, NonKeyAttributes: [nick]}}
    LocalSecondaryIndexes:
      - &local {IndexName: local, KeySchema: [pk, score], Projection: {ProjectionType: KEYS_ONLY}}
  DescribeTable with indexes: {}
  BatchWriteItem into indexes:
    RequestItems:
      indexes:
        - PutRequest: {Item: {pk: a, sk: 1, team: red, score: 30, nick: ant, age: 1}}
        - PutRequest: {Item: {pk: a, sk: 2, team: red, score: -100, nick: bee, age: 2}}
        - PutRequest: {Item: {pk: a, sk: 3, team: blue}}
        - PutRequest: {Item: {pk: b, sk: 1, team: red, score: -105}}
        - PutRequest: {Item: {pk: c, sk: 1, score: 7}}

  Query of a global index: &red {IndexName: whole, KeyConditionExpression: "team = :t", Values: {t: red}}
  Query of a global index backwards: {<<: *red, ScanIndexForward: false}
  Query of a global index page by page: {<<: *red, Limit: 1, AllPages: true}
  Query of a global index with a filter: {<<: *red, FilterExpression: attribute_exists(nick), ProjectionExpression: nick}
  Query of a global index filtering the table's key: {<<: *red, FilterExpression: "pk = :p", Values: {t: red, p: b}}
  Query of a global index counting: {<<: *red, Select: COUNT}
  Query of a global index with capacity: {<<: *red, ReturnConsumedCapacity: INDEXES}
  Query of a range in a global index: {IndexName: whole, KeyConditionExpression: "team = :t AND score < :s", Values: {t: red, s: -100}}
  Query of projected keys: {<<: *red, IndexName: keys, Values: {t: blue}, Select: ALL_PROJECTED_ATTRIBUTES}
  Query of an inverted index: {IndexName: inverted, KeyConditionExpression: "sk = :s", Values: {s: 1}, Limit: 2, AllPages: true}
  Query of an index with KeyConditions: {IndexName: whole, KeyConditions: {team: {ComparisonOperator: EQ, AttributeValueList: [red]}}}
  Query of a local index: &mine {IndexName: local, KeyConditionExpression: "pk = :p", Values: {p: a}, ConsistentRead: true}
  Query of a local index page by page: {<<: *mine, Limit: 1, ScanIndexForward: false, AllPages: true}
  Query of a local index fetching items: {<<: *mine, Select: ALL_ATTRIBUTES}
  Query of a local index fetching an attribute: {<<: *mine, ProjectionExpression: nick}
  Query of a local index with capacity: {<<: *mine, ReturnConsumedCapacity: INDEXES}
  Scan of a sparse index: {IndexName: whole}
  Scan of equal index keys page by page: {IndexName: keys, Limit: 1, AllPages: true}
  Scan of a local index: {IndexName: local}

  UpdateItem moving within an index: {Key: {pk: a, sk: 1}, UpdateExpression: "SET score = :s", Values: {s: -200}}
  UpdateItem entering an index: {Key: {pk: c, sk: 1}, UpdateExpression: "SET team = :t", Values: {t: red}}
  UpdateItem leaving an index: {Key: {pk: a, sk: 2}, UpdateExpression: REMOVE team}
  DeleteItem from indexes: {Key: {pk: b, sk: 1}}
  Query of a global index after changes: *red
  Query of a local index after changes: *mine
  PutItem paying for indexes: {Item: {pk: d, sk: 1, score: 1}, ReturnConsumedCapacity: INDEXES}
  PutItem with an item collection: {Item: {pk: d, sk: 2}, ReturnItemCollectionMetrics: SIZE}

  Query refuses an unknown index: {<<: *red, IndexName: nope}
  Query refuses a strong read of a global index: {<<: *red, ConsistentRead: true}
  Query refuses all attributes of projected keys: {<<: *red, IndexName: keys, Select: ALL_ATTRIBUTES}
  Query refuses a start without the table's key: {<<: *red, ExclusiveStartKey: {team: red, score: 1}}
  Query refuses a filter on the index key: {<<: *red, FilterExpression: attribute_exists(score)}
  Query refuses the table's key on an index: {<<: *red, KeyConditionExpression: "pk = :t"}
  Scan refuses an unknown index: {IndexName: nope}
  PutItem refuses an index key of the wrong type: {Item: {pk: e, sk: 1, team: 1}}
  PutItem refuses a null index key: {Item: {pk: e, sk: 1, team: null}}
  PutItem refuses an empty index key: {Item: {pk: e, sk: 1, team: ""}}
  UpdateItem refuses an index key of the wrong type: {Key: {pk: a, sk: 1}, UpdateExpression: "SET score = nick"}
  BatchWriteItem refuses an index key of the wrong type: {RequestItems: {indexes: [{PutRequest: {Item: {pk: e, sk: 1, score: x}}}]}}
  CreateTable refuses an index name twice:
    &bad {TableName: refused, KeySchema: [pk], AttributeDefinitions: {pk: S, team: S}, BillingMode: PAY_PER_REQUEST, GlobalSecondaryIndexes: [*keys, *keys]}
  CreateTable refuses an undefined index key: {<<: *bad, AttributeDefinitions: {pk: S}, GlobalSecondaryIndexes: [*keys]}
  CreateTable refuses an empty list of indexes: {<<: *bad, AttributeDefinitions: {pk: S}, GlobalSecondaryIndexes: []}
  CreateTable refuses a short index name: {<<: *bad, GlobalSecondaryIndexes: [{<<: *keys, IndexName: k}]}
  CreateTable refuses 21 global indexes: {<<: *bad, GlobalSecondaryIndexes: !numbered [{<<: *keys, IndexName: keys$}, 21]}
  CreateTable refuses NonKeyAttributes with ALL: {<<: *bad, GlobalSecondaryIndexes: [{<<: *keys, Projection: {ProjectionType: ALL, NonKeyAttributes: [a]}}]}
  CreateTable refuses a local index without a sort key:
    {<<: *bad, AttributeDefinitions: {pk: S, team: S, score: N}, GlobalSecondaryIndexes: [*keys], LocalSecondaryIndexes: [*local]}
