peer: dynalite
calls:
  CreateTable for expressions: {KeySchema: [pk, sk], AttributeDefinitions: {pk: S, sk: N}, BillingMode: PAY_PER_REQUEST}
  BatchWriteItem for expressions:
    RequestItems:
      expressions:
        - PutRequest: {Item: {pk: a, sk: 1, n: 1, s: apple, l: [1, x], m: {x: 1}, ss: {SS: [red, green]}, b: {B: AAE=}, t: true}}
        - PutRequest: {Item: {pk: a, sk: 2, n: 10, s: banana, l: [], m: {x: 2}, ss: {SS: [red]}, b: {B: /w==}, t: false}}
        - PutRequest: {Item: {pk: a, sk: 3, n: "10", s: "😀", t: null}}

  Scan for an equal number: {FilterExpression: "n = :v", Values: {v: {N: "10.0"}}}
  Scan for an unequal number: {FilterExpression: "n <> :v", Values: {v: 10}}
  Scan for less: {FilterExpression: "n < :v", Values: {v: 2}}
  Scan for at most: {FilterExpression: "n <= :v", Values: {v: 10}}
  Scan for later text: {FilterExpression: "s > :v", Values: {v: apple}}
  Scan for later bytes: {FilterExpression: "b >= :v", Values: {v: {B: gA==}}}
  Scan with BETWEEN: {FilterExpression: "n BETWEEN :a AND :b", Values: {a: 1, b: 9}}
  Scan with IN: {FilterExpression: "n IN (:a, :b)", Values: {a: 1, b: "10"}}
  Scan comparing two attributes: {FilterExpression: "n = m.x"}
  Scan for an equal set: {FilterExpression: "ss = :v", Values: {v: {SS: [green, red]}}}
  Scan for an equal list: {FilterExpression: "l = :v", Values: {v: [1, x]}, Select: COUNT}
  Scan for an equal map: {FilterExpression: "m = :v", Values: {v: {x: 1}}, Select: COUNT}
  Scan for false: {FilterExpression: "t = :v", Values: {v: false}}
  Scan for null: {FilterExpression: "t = :v", Values: {v: null}}
  Scan for a list element: {FilterExpression: "l[1] = :v", Values: {v: x}}
  Scan for an existing path: {FilterExpression: "attribute_exists(m.x)"}
  Scan for a missing path: {FilterExpression: "attribute_not_exists(l[0])"}
  Scan for a type: {FilterExpression: "attribute_type(n, :v)", Values: {v: S}}
  Scan for a prefix: {FilterExpression: "begins_with(s, :v)", Values: {v: ba}}
  Scan for a binary prefix: {FilterExpression: "begins_with(b, :v)", Values: {v: {B: AA==}}}
  Scan for a substring: {FilterExpression: "contains(s, :v)", Values: {v: nan}}
  Scan for a set member: {FilterExpression: "contains(ss, :v)", Values: {v: green}}
  Scan for a list member: {FilterExpression: "contains(l, :v)", Values: {v: 1}}
  Scan for the size of text: {FilterExpression: "size(s) = :v", Values: {v: 2}}
  Scan for the size of collections: {FilterExpression: "size(ss) = size(l)", Select: COUNT}
  Scan with AND before OR: {FilterExpression: "n = :a OR n = :b AND s = :b", Values: {a: 1, b: 10}}
  Scan with NOT and parentheses: {FilterExpression: "not (n = :a or n = :b)", Values: {a: 1, b: 10}}
  Scan for an unequal missing attribute: {FilterExpression: "nope <> :v", Values: {v: 1}}
  Scan for two unequal missing attributes: {FilterExpression: "x <> y", Select: COUNT}
  Scan refuses bad syntax: {FilterExpression: "n == :v", Values: {v: 1}}
  Scan refuses an undefined value: {FilterExpression: "n = :v"}
  Scan refuses an unused value: {FilterExpression: "n = :v", Values: {v: 1, w: 2}}
  Scan refuses an undefined name: {FilterExpression: "#n = :v", Values: {v: 1}}
  Scan refuses an unknown function: {FilterExpression: "ends_with(s, :v)", Values: {v: a}}
  Scan refuses a number as a prefix: {FilterExpression: "begins_with(s, :v)", Values: {v: 1}}
  Scan refuses reversed bounds: {FilterExpression: "n BETWEEN :a AND :b", Values: {a: 9, b: 1}}
  Scan refuses an unknown type: {FilterExpression: "attribute_type(n, :v)", Values: {v: X}}
  Scan refuses double parentheses: {FilterExpression: "((n = :v))", Values: {v: 1}}
  Scan refuses size as a condition: {FilterExpression: "size(s)"}
  Scan refuses the same operand twice: {FilterExpression: "n = n"}
  Scan refuses an empty filter: {FilterExpression: ""}
  Scan refuses more than 4 KB of expression: {ProjectionExpression: !repeat [a, 4097]}

  PutItem if absent: {Item: {pk: u, sk: 1, n: 1, l: [a, b, c], m: {x: 1}}, ConditionExpression: attribute_not_exists(pk)}
  PutItem refuses to overwrite: {Item: &key {pk: u, sk: 1}, ConditionExpression: attribute_not_exists(pk)}
  DeleteItem refuses a false condition: {Key: *key, ConditionExpression: "n > :v", Values: {v: 1}}
  UpdateItem refuses a false condition: {Key: *key, UpdateExpression: REMOVE n, ConditionExpression: attribute_exists(nope)}
  UpdateItem setting text: {Key: *key, UpdateExpression: "SET s = :v", Values: {v: text}, ReturnValues: ALL_NEW}
  UpdateItem adding decimals: {Key: *key, UpdateExpression: "SET n = n + :v", Values: {v: 0.1}, ReturnValues: UPDATED_NEW}
  UpdateItem subtracting: {Key: *key, UpdateExpression: "SET n = :v - n", Values: {v: 0.3}, ReturnValues: UPDATED_OLD}
  UpdateItem with a default: {Key: *key, UpdateExpression: "SET c = if_not_exists(c, :v) + :v", Values: {v: 5}, ReturnValues: ALL_OLD}
  UpdateItem keeping a value: {Key: *key, UpdateExpression: "SET c = if_not_exists(c, :v)", Values: {v: 0}, ReturnValues: UPDATED_NEW}
  UpdateItem appending: {Key: *key, UpdateExpression: "SET l = list_append(l, :v)", Values: {v: [d]}, ReturnValues: UPDATED_NEW}
  UpdateItem prepending: {Key: *key, UpdateExpression: "SET l = list_append(:v, l)", Values: {v: [z]}, ReturnValues: UPDATED_NEW}
  UpdateItem past the end of a list: {Key: *key, UpdateExpression: "SET l[99] = :v", Values: {v: e}, ReturnValues: ALL_NEW}
  UpdateItem of a nested path: {Key: *key, UpdateExpression: "SET m.y = :v", Values: {v: {z: 1}}, ReturnValues: UPDATED_NEW}
  UpdateItem removing a list element: {Key: *key, UpdateExpression: "REMOVE l[1]", ReturnValues: ALL_NEW}
  UpdateItem removing a nested path: {Key: *key, UpdateExpression: "REMOVE m.x", ReturnValues: UPDATED_OLD}
  UpdateItem adding to a missing number: {Key: *key, UpdateExpression: "ADD hits :v", Values: {v: -2}, ReturnValues: UPDATED_NEW}
  UpdateItem adding to a missing set: {Key: *key, UpdateExpression: "ADD ss :v", Values: {v: {SS: [a, b]}}, ReturnValues: UPDATED_NEW}
  UpdateItem joining sets: {Key: *key, UpdateExpression: "ADD ss :v", Values: {v: {SS: [b, c]}}, ReturnValues: UPDATED_NEW}
  UpdateItem deleting members: {Key: *key, UpdateExpression: "DELETE ss :v", Values: {v: {SS: [a, x]}}, ReturnValues: UPDATED_NEW}
  UpdateItem deleting the last members: {Key: *key, UpdateExpression: "DELETE ss :v", Values: {v: {SS: [b, c]}}, ReturnValues: ALL_NEW}
  UpdateItem with three clauses: {Key: *key, UpdateExpression: "ADD hits :v REMOVE c SET d = :v", Values: {v: 1}, ReturnValues: ALL_NEW}
  UpdateItem refuses to change the key: {Key: *key, UpdateExpression: "SET sk = :v", Values: {v: 2}}
  UpdateItem refuses overlapping paths: {Key: *key, UpdateExpression: "SET m.y = :v REMOVE m", Values: {v: 1}}
  UpdateItem refuses a clause twice: {Key: *key, UpdateExpression: "SET a = :v SET b = :v", Values: {v: 1}}
  UpdateItem refuses a missing operand: {Key: *key, UpdateExpression: "SET a = nope + :v", Values: {v: 1}}
  UpdateItem refuses a sum with text: {Key: *key, UpdateExpression: "SET a = s + :v", Values: {v: 1}}
  UpdateItem refuses a missing parent: {Key: *key, UpdateExpression: "SET nope.x = :v", Values: {v: 1}}
  UpdateItem refuses to add text: {Key: *key, UpdateExpression: "ADD s :v", Values: {v: x}}
  UpdateItem refuses to add a set to a number: {Key: *key, UpdateExpression: "ADD n :v", Values: {v: {NS: ["1"]}}}
  UpdateItem refuses to append to a map: {Key: *key, UpdateExpression: "SET m = list_append(m, :v)", Values: {v: [1]}}
  UpdateItem swapping attributes: {Key: *key, UpdateExpression: "SET d = hits, hits = d", ReturnValues: UPDATED_NEW}
  DeleteItem with a true condition: {Key: *key, ConditionExpression: attribute_exists(s)}
  UpdateItem creating an item: {Key: *key, UpdateExpression: "SET n = :v", Values: {v: 1}, ReturnValues: ALL_NEW}
  UpdateItem without an update: {Key: {pk: u, sk: 2}, ReturnValues: ALL_NEW}
  UpdateItem only removing from a missing item: {Key: {pk: u, sk: 3}, UpdateExpression: REMOVE n}
  GetItem after only removing: {Key: {pk: u, sk: 3}, ConsistentRead: true}
