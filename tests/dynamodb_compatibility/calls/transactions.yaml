peer: moto
calls:
  CreateTable for transactions: &table {KeySchema: [pk], AttributeDefinitions: {pk: S}, BillingMode: PAY_PER_REQUEST}
  CreateTable for a journal: {<<: *table, TableName: journal}
  TransactWriteItems of three puts: {TransactItems: [{Put: {Item: {pk: a, n: 100}}}, {Put: {Item: {pk: b, n: 0}}}, {Put: {Item: {pk: c}}}]}
  TransactGetItems in the order asked: &read {TransactItems: [{Get: {Key: {pk: b}}}, {Get: {Key: {pk: c}}}, {Get: {Key: {pk: a}}}]}
  TransactWriteItems of every action:
    TransactItems:
      - &debit {Update: {Key: {pk: a}, UpdateExpression: "SET n = n - :v", ConditionExpression: "n >= :v", Values: {v: 70}}}
      - &credit {Update: {Key: {pk: b}, UpdateExpression: "ADD n :v", Values: {v: 70}}}
      - Delete: {Key: {pk: c}}
      - ConditionCheck: {Key: {pk: frozen}, ConditionExpression: attribute_not_exists(pk)}
      - Put: {TableName: journal, Item: {pk: a, n: 70}}
  TransactGetItems with a missing item: *read
  TransactGetItems from two tables: {TransactItems: [{Get: {Key: {pk: a}}}, {Get: {TableName: journal, Key: {pk: a}}}]}
  TransactGetItems with a projection: {TransactItems: [{Get: {Key: {pk: a}, ProjectionExpression: "#n", Names: {n: n}}}]}
  TransactWriteItems refuses an overdraft: {TransactItems: [*credit, *debit]}
  TransactWriteItems refuses two false conditions: {TransactItems: [*debit, *credit, {Delete: {Key: {pk: c}, ConditionExpression: attribute_exists(pk)}}]}
  TransactWriteItems refuses with the old item:
    TransactItems: [{Put: &again {Item: {pk: a}, ConditionExpression: attribute_not_exists(pk), ReturnValuesOnConditionCheckFailure: ALL_OLD}}]
  PutItem refuses with the old item: *again
  TransactWriteItems refuses a false check: {TransactItems: [*credit, {ConditionCheck: {Key: {pk: c}, ConditionExpression: attribute_exists(pk)}}]}
  TransactWriteItems refuses a missing operand: {TransactItems: [*credit, {Update: {Key: {pk: a}, UpdateExpression: SET n = nope}}]}
  TransactWriteItems refuses an item twice: {TransactItems: [*credit, {Delete: {Key: {pk: b}}}]}
  TransactWriteItems refuses a missing table: {TransactItems: [*credit, {Put: {TableName: nope, Item: {pk: a}}}]}
  TransactWriteItems refuses two actions in one: {TransactItems: [{Put: {Item: {pk: x}}, Delete: {Key: {pk: y}}}]}
  TransactWriteItems refuses no actions: {TransactItems: []}
  TransactWriteItems refuses 101 actions: {TransactItems: !numbered [{Put: {Item: {pk: k$}}}, 101]}
  TransactGetItems refuses 101 reads: {TransactItems: !numbered [{Get: {Key: {pk: k$}}}, 101]}
  TransactGetItems refuses a missing table: {TransactItems: [{Get: {TableName: nope, Key: {pk: a}}}]}
  Scan after refused transactions: {ConsistentRead: true}
  TransactWriteItems with capacity: {TransactItems: [{Put: {Item: {pk: c}}}], ReturnConsumedCapacity: TOTAL}
  TransactGetItems with capacity: {<<: *read, ReturnConsumedCapacity: TOTAL}
  TransactWriteItems with a token: &once {TransactItems: [*credit], ClientRequestToken: once}
  TransactWriteItems with the token again: *once
  GetItem after a repeated token: {Key: {pk: b}, ConsistentRead: true}
  TransactWriteItems refuses the token for another request: {<<: *once, TransactItems: [{Delete: {Key: {pk: c}}}]}
  TransactWriteItems of 100 actions: {TransactItems: !numbered [{Put: {TableName: journal, Item: {pk: k$}}}, 100]}
  Scan after 100 actions: {TableName: journal, ConsistentRead: true}
