peer: dynalite
calls:
  CreateTable with throughput: &table {KeySchema: [pk], AttributeDefinitions: {pk: S}, ProvisionedThroughput: {ReadCapacityUnits: 5, WriteCapacityUnits: 5}}
  DescribeTable with throughput: {}
  CreateTable that is listed next: {<<: *table, TableName: tables2}
  ListTables from a name: {ExclusiveStartTableName: table, Limit: 1}
  UpdateTable raising throughput: &raise {ProvisionedThroughput: {ReadCapacityUnits: 10, WriteCapacityUnits: 20}}
  DescribeTable with raised throughput: {}
  UpdateTable refuses the same throughput: *raise
  UpdateTable refuses no change: {}
  UpdateTable refuses zero throughput: {ProvisionedThroughput: {ReadCapacityUnits: 0, WriteCapacityUnits: 1}}
  UpdateTable refuses throughput on demand: {<<: *raise, BillingMode: PAY_PER_REQUEST}
  UpdateTable refuses a missing table: {<<: *raise, TableName: nope}

  ListTagsOfResource without tags: &arn {ResourceArn: $ARN}
  TagResource with two tags: {<<: *arn, Tags: [{Key: team, Value: shop}, {Key: stage, Value: test}]}
  TagResource replacing a value: {<<: *arn, Tags: [{Key: stage, Value: live}]}
  ListTagsOfResource with two tags: *arn
  UntagResource of a present and a missing tag: {<<: *arn, TagKeys: [team, nope]}
  ListTagsOfResource with one tag: *arn
  TagResource refuses no tags: *arn
  UntagResource refuses no keys: *arn

  CreateTable refuses an existing name: *table
  CreateTable refuses a name with a space: {<<: *table, TableName: a b c}
  CreateTable refuses an undefined key: {<<: *table, TableName: refused, KeySchema: [id]}
  CreateTable refuses an unused definition: {<<: *table, TableName: refused, AttributeDefinitions: {pk: S, x: S}}
  CreateTable refuses a Boolean key: {<<: *table, TableName: refused, AttributeDefinitions: {pk: BOOL}}
  CreateTable refuses one attribute as both keys: {<<: *table, TableName: refused, KeySchema: [pk, pk]}
  CreateTable refuses throughput on demand: {<<: *table, TableName: refused, BillingMode: PAY_PER_REQUEST}
  CreateTable refuses no throughput: {TableName: refused, KeySchema: [pk], AttributeDefinitions: {pk: S}}
  CreateTable refuses a stream: {<<: *table, TableName: streamed, StreamSpecification: {StreamEnabled: true, StreamViewType: KEYS_ONLY}}
  ListTables refuses a limit of 101: {Limit: 101}

  PutItem before the table goes: {Item: {pk: a}}
  Scan whose limit is the last item: {Limit: 1}
  DeleteTable with an item: {}
  DescribeTable refuses a deleted table: {}
  DeleteTable refuses a deleted table: {}
  GetItem refuses a deleted table: {Key: {pk: a}}
  CreateTable of the same name again: *table
  Scan of the new table: {ConsistentRead: true}
