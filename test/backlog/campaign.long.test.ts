/** Goal: a small year of the campaign about backlogs ends with each charge once, and its judge can fail. Method: year.ts, and plain requests. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { findPostgres } from "../lib/postgres.ts";
import { Provider } from "./provider.ts";
import { layouts, runYear } from "./year.ts";

const skipsLog = findPostgres() === undefined && process.env["CI"] === undefined && "PostgreSQL is not installed";

for (const layout of layouts)
  test(`${layout}: a year with all troubles charges each subscription once a month, and refuses no small tenant`, {
    skip: layout === "log" && skipsLog,
  }, async () => {
    const report = await runYear({
      layout,
      seed: 1,
      tenants: 10,
      subscriptions: 400,
      monthMs: 1_000,
      awakeMemory: "1MB",
    });
    assert.deepEqual(report.violations, []);
    assert.ok(report.charges > 4_000 && report.kills >= 3 && report.visits.count > 0);
  });

test("the ledger ignores a repetition, and notices double, early and confused charges and a double mail", async (t) => {
  const provider = await Provider.start();
  t.after(() => provider.close());
  provider.dueAt = (month) => Date.now() + month * 60_000;
  const requests = [
    "charge/a/0/0 k",
    "charge/a/0/0 k",
    "charge/a/0/0 l",
    "charge/a/1/0 k",
    "charge/a/0/1 m",
    "mail/a/0",
    "mail/a/0",
  ];
  for (const request of requests) {
    const [path, key = ""] = request.split(" ");
    await fetch(`http://127.0.0.1:${provider.port}/${path}`, { method: "POST", headers: { key } });
  }
  assert.deepEqual(
    provider.violations.map((text) => text.replace(/\d+ ms /, "")),
    [
      "a/0/0 was charged twice",
      "a/1/0 has the idempotency key of another charge",
      "a/0/1 was charged early",
      "a/0 got the newsletter twice",
    ],
  );
});
