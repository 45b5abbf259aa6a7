peer: dynalite
calls:
  CreateTable for legacy: {KeySchema: [pk, sk], AttributeDefinitions: {pk: S, sk: N}, BillingMode: PAY_PER_REQUEST}
  BatchWriteItem for legacy:
    RequestItems:
      legacy:
        - PutRequest: {Item: {pk: a, sk: 1, n: 1, s: apple, l: [1, x], m: {x: 1}, ss: {SS: [red, green]}, b: {B: AAE=}, t: true}}
        - PutRequest: {Item: {pk: a, sk: 2, n: 10, s: banana, l: [], m: {x: 2}, ss: {SS: [red]}, b: {B: /w==}, t: false}}
        - PutRequest: {Item: {pk: a, sk: 3, n: "10", s: "😀", t: null}}

  Scan with legacy EQ: {ScanFilter: {n: {ComparisonOperator: EQ, AttributeValueList: [10]}}}
  Scan with legacy NE: {ScanFilter: {n: {ComparisonOperator: NE, AttributeValueList: [10]}}}
  Scan with legacy LT: {ScanFilter: {n: {ComparisonOperator: LT, AttributeValueList: [10]}}}
  Scan with legacy LE: {ScanFilter: {n: {ComparisonOperator: LE, AttributeValueList: [10]}}}
  Scan with legacy GT: {ScanFilter: {s: {ComparisonOperator: GT, AttributeValueList: [apple]}}}
  Scan with legacy GE: {ScanFilter: {s: {ComparisonOperator: GE, AttributeValueList: [banana]}}}
  Scan with legacy NULL: {ScanFilter: {m: {ComparisonOperator: "NULL"}}}
  Scan with legacy NOT_NULL: {ScanFilter: {t: {ComparisonOperator: NOT_NULL}}}
  Scan with legacy CONTAINS: {ScanFilter: {ss: {ComparisonOperator: CONTAINS, AttributeValueList: [green]}}}
  Scan with legacy NOT_CONTAINS: {ScanFilter: {s: {ComparisonOperator: NOT_CONTAINS, AttributeValueList: [nan]}}}
  Scan with legacy BEGINS_WITH: {ScanFilter: {s: {ComparisonOperator: BEGINS_WITH, AttributeValueList: [app]}}}
  Scan with legacy IN: {ScanFilter: {n: {ComparisonOperator: IN, AttributeValueList: [1, 2]}}}
  Scan with legacy BETWEEN: {ScanFilter: {n: {ComparisonOperator: BETWEEN, AttributeValueList: [2, 20]}}}
  Scan with legacy EQ of a map: {ScanFilter: {m: {ComparisonOperator: EQ, AttributeValueList: [{x: 1}]}}}
  Scan with a dot in a legacy name: {ScanFilter: {m.x: {ComparisonOperator: NOT_NULL}}}
  Scan refuses too few operands: {ScanFilter: {n: {ComparisonOperator: BETWEEN, AttributeValueList: [1]}}}
  Scan refuses an unknown operator: {ScanFilter: {n: {ComparisonOperator: LIKE, AttributeValueList: [1]}}}
  Query with KeyConditions: {KeyConditions: &partition {pk: {ComparisonOperator: EQ, AttributeValueList: [a]}}}
  Query with a legacy range: {KeyConditions: {<<: *partition, sk: {ComparisonOperator: GT, AttributeValueList: [1]}}}
  Query with QueryFilter: {KeyConditions: *partition, QueryFilter: {n: {ComparisonOperator: EQ, AttributeValueList: [1]}}, AttributesToGet: [s]}
  Query refuses NE on a key: {KeyConditions: {<<: *partition, sk: {ComparisonOperator: NE, AttributeValueList: [1]}}}
  GetItem with AttributesToGet: {Key: &key {pk: a, sk: 1}, AttributesToGet: [n, nope]}
  GetItem of 256 AttributesToGet: {Key: *key, AttributesToGet: !numbered [a$, 256]}
  GetItem refuses an attribute twice: {Key: *key, AttributesToGet: [n, n]}
  GetItem refuses both kinds of projection: {Key: *key, AttributesToGet: [n], ProjectionExpression: n}
  BatchGetItem with AttributesToGet: {RequestItems: {legacy: {Keys: [*key], AttributesToGet: [s]}}}

  UpdateItem expecting a value: {Key: *key, Expected: {n: {Value: 1}}}
  UpdateItem expecting absence: {Key: *key, Expected: {nope: {Exists: false}}}
  UpdateItem expecting false OR true: {Key: *key, Expected: {n: {Value: 2}, s: {Value: apple}}, ConditionalOperator: OR}
  UpdateItem refuses an unexpected value: {Key: *key, Expected: {n: {Value: 2}}}
  UpdateItem refuses Exists with another value: {Key: *key, Expected: {n: {Exists: true, Value: 2}}}
  UpdateItem refuses Exists without a value: {Key: *key, Expected: {n: {Exists: true}}}
  UpdateItem refuses NOT_CONTAINS on a missing attribute: {Key: *key, Expected: {nope: {ComparisonOperator: NOT_CONTAINS, AttributeValueList: [x]}}}
  UpdateItem refuses a set as the operand of LT: {Key: *key, Expected: {n: {ComparisonOperator: LT, AttributeValueList: [{NS: ["1"]}]}}}
  UpdateItem refuses a lone ConditionalOperator: {Key: *key, ConditionalOperator: OR}
  UpdateItem refuses Expected with an expression: {Key: *key, Expected: {n: {Value: 1}}, UpdateExpression: REMOVE n}
  UpdateItem with legacy PUT: {Key: *key, AttributeUpdates: {v: {Value: new}}, ReturnValues: UPDATED_NEW}
  UpdateItem with legacy ADD: {Key: *key, AttributeUpdates: {n: {Action: ADD, Value: 2}, ss: {Action: ADD, Value: {SS: [blue]}}}, ReturnValues: UPDATED_NEW}
  UpdateItem with legacy ADD to a list: {Key: *key, AttributeUpdates: {l: {Action: ADD, Value: [2]}}, ReturnValues: UPDATED_NEW}
  UpdateItem with legacy DELETE: {Key: *key, AttributeUpdates: {v: {Action: DELETE}, ss: {Action: DELETE, Value: {SS: [red]}}}, ReturnValues: ALL_NEW}
  UpdateItem refuses an unknown Action: {Key: *key, AttributeUpdates: {v: {Action: MERGE, Value: 1}}}
