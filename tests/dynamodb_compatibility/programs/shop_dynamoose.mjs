// A shop with Dynamoose. Its second release changes the table from code: an index, throughput, tags and expiry.
import { setTimeout as sleep } from "node:timers/promises";
import dynamoose from "dynamoose";

async function deploy(name, schema, options) {
  const model = dynamoose.model(name, schema);
  const waitForActive = { enabled: true, check: { frequency: 100, timeout: 60_000 } };
  await new dynamoose.Table(name, [model], { create: true, initialize: false, waitForActive, ...options }).initialize();
  return model;
}

const Product = await deploy("products", { id: String, stock: Number }, { throughput: "ON_DEMAND" });
let Cart = await deploy("carts", { id: String, customer: String }, { throughput: 5, tags: { release: "1" } });
await Product.batchPut([{ id: "lamp", stock: 2 }, { id: "desk", stock: 1 }]);

for (const id of ["c1", "c2", "c3"]) {
  const condition = new dynamoose.Condition("stock").gt(0);
  await dynamoose
    .transaction([
      Product.transaction.update({ id: "lamp" }, { $ADD: { stock: -1 } }, { condition }),
      Cart.transaction.create({ id, customer: "guest" }),
    ])
    .catch((error) => console.log(`${id}:`, error.name));
}
console.log("stock:", (await Product.get("lamp", { consistent: true })).stock);

Cart = await deploy(
  "carts",
  { id: String, customer: { type: String, index: { name: "by-customer", rangeKey: "id", throughput: 5 } } },
  { update: true, throughput: 10, tags: { release: "2" }, expires: { ttl: 3_600_000, attribute: "expires" } },
);
const carts = await Cart.query("customer").eq("guest").sort("descending").exec();
console.log("carts:", ...carts.map((cart) => cart.id));

const ddb = dynamoose.aws.ddb();
const { Table } = await ddb.describeTable({ TableName: "carts" });
const { Tags } = await ddb.listTagsOfResource({ ResourceArn: Table.TableArn });
console.log("release:", ...Tags.map((tag) => tag.Value), "with read units:", Table.ProvisionedThroughput.ReadCapacityUnits);

await Cart.create({ id: "fresh", customer: "guest" });
await Cart.create({ id: "abandoned", customer: "guest", expires: new Date(Date.now() - 60_000) });
while (await Cart.get("abandoned", { consistent: true })) await sleep(100);
console.log("after expiry:", ...(await Cart.scan().consistent().exec()).map((cart) => cart.id).sort());
