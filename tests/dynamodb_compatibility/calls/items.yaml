peer: dynalite
calls:
  CreateTable for items: {KeySchema: [pk], AttributeDefinitions: {pk: S}, BillingMode: PAY_PER_REQUEST}
  GetItem that is missing: {Key: {pk: a}}
  PutItem of every type:
    Item: {pk: a, s: "Grüße 😀", n: 1.5, b: {B: AAH/}, t: true, z: null, l: [1, two, [3]], m: {x: {y: 1}}, ss: {SS: [b, a]}, ns: {NS: ["2", "1"]}, bs: {BS: [AA==, AQ==]}}
  GetItem of every type: {Key: {pk: a}, ConsistentRead: true}
  GetItem with eventual consistency: {Key: {pk: a}}
  GetItem of two attributes: {Key: {pk: a}, ProjectionExpression: "s, n"}
  GetItem of nested paths: {Key: {pk: a}, ProjectionExpression: "m.x.y, l[2][0], l[0]"}
  GetItem of missing paths: {Key: {pk: a}, ProjectionExpression: "nope, m.nope, l[9]"}
  GetItem by placeholder: {Key: {pk: a}, ProjectionExpression: "#a.#b", Names: {a: m, b: x}}
  PutItem returning the old item: {Item: {pk: a, v: 1}, ReturnValues: ALL_OLD}
  PutItem returning no old item: {Item: {pk: b, s: "", b: {B: ""}, l: [], m: {}, ss: {SS: [""]}}, ReturnValues: ALL_OLD}
  GetItem of empty values: {Key: {pk: b}}
  PutItem of unusual names: {Item: {pk: "日本 #1", a.b: 1, "a b": 2, "é": 3}}
  GetItem of a name with a dot: {Key: {pk: "日本 #1"}, ProjectionExpression: "#a", Names: {a: a.b}}
  PutItem of numbers in every notation:
    Item: {pk: n, a: {N: "1.500"}, b: {N: "007"}, c: {N: "1e3"}, d: {N: "-0"}, e: {N: ".5"}, f: {N: "1E-130"}, g: {N: "9.9E+125"}, h: {N: !repeat ["9", 38]}}
  GetItem of normalised numbers: {Key: {pk: n}}
  PutItem of the longest key: {Item: {pk: !repeat [k, 2048]}}
  Query of a table without a sort key: {KeyConditionExpression: "pk = :p", Values: {p: a}, Limit: 1, AllPages: true}
  DeleteItem returning the old item: {Key: {pk: a}, ReturnValues: ALL_OLD}
  DeleteItem that is missing: {Key: {pk: a}, ReturnValues: ALL_OLD}
  GetItem after its deletion: {Key: {pk: a}}

  PutItem of one write unit: {Item: {pk: c, v: !repeat [x, 1020]}, ReturnConsumedCapacity: TOTAL}
  PutItem of one byte more: {Item: {pk: c, v: !repeat [x, 1021]}, ReturnConsumedCapacity: TOTAL}
  PutItem of five write units: {Item: {pk: c, v: !repeat [x, 5000]}, ReturnConsumedCapacity: INDEXES}
  GetItem of two read units: {Key: {pk: c}, ConsistentRead: true, ReturnConsumedCapacity: TOTAL}
  GetItem at half the price: {Key: {pk: c}, ReturnConsumedCapacity: INDEXES}
  GetItem paying for the whole item: {Key: {pk: c}, ProjectionExpression: pk, ReturnConsumedCapacity: TOTAL}
  GetItem paying for a missing item: {Key: {pk: nope}, ReturnConsumedCapacity: TOTAL}
  UpdateItem paying for the larger item: {Key: {pk: c}, UpdateExpression: REMOVE v, ReturnConsumedCapacity: TOTAL}
  DeleteItem with capacity: {Key: {pk: c}, ReturnConsumedCapacity: TOTAL}
  PutItem without an item collection: {Item: {pk: c}, ReturnItemCollectionMetrics: SIZE}

  BatchWriteItem of puts and a delete:
    RequestItems: {items: [{PutRequest: {Item: {pk: x, v: 1}}}, {PutRequest: {Item: {pk: y, v: !repeat [x, 3000]}}}, {DeleteRequest: {Key: {pk: b}}}]}
    ReturnConsumedCapacity: TOTAL
  CreateTable for a second batch: {TableName: items2, KeySchema: [pk], AttributeDefinitions: {pk: B}, BillingMode: PAY_PER_REQUEST}
  BatchWriteItem to two tables: {RequestItems: {items: [{PutRequest: {Item: {pk: z}}}], items2: [{PutRequest: {Item: {pk: {B: AA==}}}}]}}
  BatchGetItem from two tables: {RequestItems: {items: {Keys: [{pk: z}, {pk: b}]}, items2: {Keys: [{pk: {B: AA==}}]}}}
  BatchGetItem with capacity: {RequestItems: {items: {Keys: [{pk: x}, {pk: y}], ConsistentRead: true}}, ReturnConsumedCapacity: TOTAL}
  BatchGetItem with a projection: {RequestItems: {items: {Keys: [{pk: x}], ProjectionExpression: "#v", Names: {v: v}}}}
  BatchGetItem of missing items: {RequestItems: {items: {Keys: [{pk: nope}]}}, ReturnConsumedCapacity: TOTAL}
  BatchGetItem refuses a key twice: {RequestItems: {items: {Keys: [{pk: x}, {pk: x}]}}}
  BatchGetItem refuses no keys: {RequestItems: {items: {Keys: []}}}
  BatchGetItem refuses no tables: {RequestItems: {}}
  BatchGetItem refuses a missing table: {RequestItems: {nope: {Keys: [{pk: x}]}}}
  BatchGetItem of 100 keys: {RequestItems: {items: {Keys: !numbered [{pk: k$}, 100]}}}
  BatchGetItem refuses 101 keys: {RequestItems: {items: {Keys: !numbered [{pk: k$}, 101]}}}
  BatchWriteItem of 25 writes: {RequestItems: {items: !numbered [{DeleteRequest: {Key: {pk: k$}}}, 25]}}
  BatchWriteItem refuses 26 writes: {RequestItems: {items: !numbered [{DeleteRequest: {Key: {pk: k$}}}, 26]}}
  BatchWriteItem refuses a key twice: {RequestItems: {items: [{PutRequest: {Item: {pk: x}}}, {DeleteRequest: {Key: {pk: x}}}]}}
  BatchWriteItem refuses one bad item: {RequestItems: {items: [{PutRequest: {Item: {pk: good}}}, {PutRequest: {Item: {v: 1}}}]}}
  BatchWriteItem refuses a missing table: {RequestItems: {nope: [{PutRequest: {Item: {pk: x}}}]}}

  PutItem refuses a missing table: {TableName: nope, Item: {pk: a}}
  PutItem refuses a missing key: {Item: {v: 1}}
  PutItem refuses a key of the wrong type: {Item: {pk: 1}}
  PutItem refuses an empty key: {Item: {pk: ""}}
  PutItem refuses a long key: {Item: {pk: !repeat [k, 2049]}}
  PutItem refuses more than 400 KB: {Item: {pk: a, v: !repeat [x, 409600]}}
  PutItem refuses an empty set: {Item: {pk: a, v: {SS: []}}}
  PutItem refuses a member twice: {Item: {pk: a, v: {SS: [a, a]}}}
  PutItem refuses equal numbers in a set: {Item: {pk: a, v: {NS: ["1", "1.0"]}}}
  PutItem refuses text as a number: {Item: {pk: a, v: {N: one}}}
  PutItem refuses 39 digits: {Item: {pk: a, v: {N: !repeat ["9", 39]}}}
  PutItem refuses overflow: {Item: {pk: a, v: {N: "1e126"}}}
  PutItem refuses underflow: {Item: {pk: a, v: {N: "1e-131"}}}
  PutItem refuses a false NULL: {Item: {pk: a, v: {"NULL": false}}}
  PutItem refuses two types in a value: {Item: {pk: a, v: {S: a, N: "1"}}}
  PutItem refuses bad base64: {Item: {pk: a, v: {B: "abc"}}}
  PutItem refuses ALL_NEW: {Item: {pk: a}, ReturnValues: ALL_NEW}
  PutItem refuses no item: {}
  GetItem refuses more than the key: {Key: {pk: a, v: 1}}
  GetItem refuses overlapping paths: {Key: {pk: a}, ProjectionExpression: "m, m.x"}
  GetItem refuses a reserved word: {Key: {pk: a}, ProjectionExpression: name}
  GetItem refuses an unknown capacity mode: {Key: {pk: a}, ReturnConsumedCapacity: ALL}
  GetItem refuses a short table name: {TableName: a, Key: {pk: a}}
  DeleteItem refuses UPDATED_OLD: {Key: {pk: a}, ReturnValues: UPDATED_OLD}
  Scan of what the refusals left: {ConsistentRead: true}
