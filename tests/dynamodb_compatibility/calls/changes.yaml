peer: moto
calls:
  CreateTable with tags: {KeySchema: [pk], AttributeDefinitions: {pk: S}, BillingMode: PAY_PER_REQUEST, Tags: [{Key: team, Value: shop}]}
  ListTagsOfResource from creation: {ResourceArn: $ARN}
  DescribeTimeToLive at first: {}
  UpdateTimeToLive enabling: &enable {TimeToLiveSpecification: {Enabled: true, AttributeName: expires}}
  DescribeTimeToLive when enabled: {}
  UpdateTimeToLive refuses to enable twice: *enable
  UpdateTimeToLive disabling: {TimeToLiveSpecification: {Enabled: false, AttributeName: expires}}
  DescribeTimeToLive when disabled: {}
  UpdateTimeToLive refuses a missing table: {<<: *enable, TableName: nope}
  DescribeTimeToLive refuses a missing table: {TableName: nope}

  UpdateTable protecting: {DeletionProtectionEnabled: true}
  DeleteTable refuses a protected table: {}
  UpdateTable ending protection: {DeletionProtectionEnabled: false}

  BatchWriteItem before an index: {RequestItems: {changes: !numbered [{PutRequest: {Item: {pk: k$, team: t$, v: 1}}}, 10]}}
  GetItem by the table's ARN: {TableName: $ARN, Key: {pk: k1}}
  UpdateTable adding an index: &add
    AttributeDefinitions: {pk: S, team: S}
    GlobalSecondaryIndexUpdates: [{Create: {IndexName: teams, KeySchema: [team], Projection: {ProjectionType: KEYS_ONLY}}}]
  Scan of a backfilled index: {IndexName: teams}
  Query of a backfilled index: &query {IndexName: teams, KeyConditionExpression: "team = :t", Values: {t: t3}}
  UpdateTable refuses an existing index: *add
  UpdateTable deleting an index: &delete {GlobalSecondaryIndexUpdates: [{Delete: {IndexName: teams}}]}
  UpdateTable refuses a missing index: *delete
  Query refuses a deleted index: *query
  UpdateTable to provisioned: {BillingMode: PROVISIONED, ProvisionedThroughput: {ReadCapacityUnits: 5, WriteCapacityUnits: 5}}
  ExecuteStatement refuses PartiQL: {Statement: SELECT * FROM changes}
  CreateBackup refuses a backup: {BackupName: nightly}
