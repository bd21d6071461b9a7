/** Goal: durations, sizes, schedules and addresses mean the same however people usually write them, and a doubtful one is refused or warned of. Method: tables. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { parseLogUrl } from "#maceken/database/log-url.js";
import { app, client, cron, type Duration, duration, milliseconds, size, type Size } from "#maceken/index.js";
import { Silence } from "#maceken/library/services.js";
import { accessOn } from "#maceken/node/http/admin-access.js";
import { checkedOptions } from "#maceken/node/running/checked-options.js";
import { withoutLineEnds } from "#maceken/node/running/line-ends.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { parseHostPort, parsePeerAddress } from "#maceken/transport/addresses.js";
import { plan } from "#maceken/turn/state/timetable.js";

test("a duration is read in each usual spelling", () => {
  const spellings = {
    "4 h": ["4 h", "4h", "4H", "4 hours", "4hrs", " 4  h ", "4 h\r", "4\u00a0h", "\ufeff4h", "PT4H"],
    "30 min": ["30m", "30 minutes", "30mins", "PT30M"],
    "90 min": ["1h30m", "1h 30min", "1 hour, 30 minutes", "1 hour and 30 minutes"],
    "1.5 s": ["1.5 s", "1.5sec"],
    "0.5 h": [".5h"],
    "1500 ms": ["1500ms", "1_500 milliseconds"],
    "1 d": ["1 day", "1d", "P1D"],
    "14 d": ["2w", "2 weeks"],
    "36 h": ["P1DT12H"],
    "0 s": ["0s"],
  };
  for (const [standard, texts] of Object.entries(spellings))
    for (const text of texts) {
      assert.equal(duration(text), standard, text);
      assert.equal(milliseconds(text as Duration), milliseconds(standard as Duration), text);
    }
  const typed: Duration[] = ["4h", "4 hours", "240m", "3h60m", 14_400_000];
  assert.deepEqual(new Set(typed.map(milliseconds)), new Set([14_400_000]));
});

test("a text that could mean several durations, or none, is refused", () => {
  const texts = ["5", "1M", "1 month", "P1M", "1y", "1,5 h", "1,500 ms", "1h30", "1m1h", "-1s", "h", "P", "4 horses"];
  for (const text of texts) assert.throws(() => duration(text), { code: "MK_USAGE" }, text);
  // @ts-expect-error: months have no fixed length
  assert.throws(() => milliseconds("1 month"), { code: "MK_USAGE" });
});

test("a size is read in each usual spelling, with units of 1,024", () => {
  for (const text of ["1GB", "1 GiB", "1g", "1Gi", "1024MB", "1 gigabyte", "1gb\r", "1073741824 bytes"])
    assert.equal(size(text), 2 ** 30, text);
  assert.equal(size("1.5kB"), 1536);
  for (const text of [undefined, "", "5", "1,5GB", "-1GB", "1 Gbit", "GB"])
    assert.throws(() => size(text), { code: "MK_USAGE" }, text);
});

test("options in code take texts, and bare numbers keep their meaning", () => {
  const shop = app({ version: 1 });
  const check = (options: object) =>
    checkedOptions(
      withoutLineEnds({ app: shop, name: "n\r", data: "d\r", ...options }),
      shop as never as AppDefinition,
    );
  const outboxQuotaBytes: Size = "1GB";
  for (const options of [
    { maxTurnMs: "1 min", httpKeepAliveMs: "2s", keepAnswers: "7d", outboxQuotaBytes, historyQuotaBytes: "1k" },
    {
      maxTurnMs: 60_000,
      httpKeepAliveMs: 2000,
      keepAnswers: "7 d",
      outboxQuotaBytes: 2 ** 30,
      historyQuotaBytes: 1024,
    },
  ]) {
    const { maxTurnMs, httpLimits, kernel, storage } = check(options);
    assert.deepEqual(
      [maxTurnMs, httpLimits.keepAliveMs, kernel.limits!.idempotencyKeepMs, kernel.limits!.outboxQuotaBytes],
      [60_000, 2000, 604_800_000, 2 ** 30],
    );
    assert.deepEqual([kernel.name, storage.data, storage.history], ["n", "d", 1024]);
  }
  for (const wrong of [{ maxTurnMs: "soon" }, { maxMessageBytes: "10B" }, { outboxQuotaBytes: "big" }])
    assert.throws(() => check(wrong), { code: "MK_USAGE" });
  assert.throws(() => client("http://127.0.0.1:1/a", { deadlineMs: "soon" as never }), /deadlineMs is "soon"/);
  assert.equal(new Silence({ intervalMs: "1m", timeoutMs: "10 minutes" }).intervalMs, 60_000);
});

const now = Date.UTC(2027, 0, 1, 10, 7);

function nextTimes(text: string): number[] {
  let time = now;
  return Array.from({ length: 12 }, () => (time = plan({ cron: text as never }, time).dueAt));
}

test("`cron` and `every` take the same schedules, with the times of the plain form", () => {
  const plainForms = {
    "@monthly": "0 0 1 * *",
    "@Daily\r": "0 0 * * *",
    "0/15 * * * *": "0,15,30,45 * * * *",
    "5/20 * * * *": "5,25,45 * * * *",
    "0 9 * * Monday": "0 9 * * 1",
    "0 9 * * tues-Thursday": "0 9 * * 2-4",
    "0 9 1 January,sept *": "0 9 1 1,9 *",
    "0 22-2 * * *": "0 0,1,2,22,23 * * *",
    "0 22-3/2 * * *": "0 0,2,22 * * *",
    "0 9 * * FRI-MON": "0 9 * * 0,1,5,6",
    "0 9 * * 6-0": "0 9 * * 0,6",
    "0 9 1 NOV-FEB *": "0 9 1 1,2,11,12 *",
    "0 9 1, 15 * *": "0 9 1,15 * *",
    "0 0 12 1/1 * MON": "0 12 * * 1",
  };
  for (const [text, plain] of Object.entries(plainForms)) {
    assert.deepEqual(nextTimes(text), nextTimes(plain), text);
    assert.deepEqual(nextTimes(cron(text)), nextTimes(plain), text);
  }
  const wrong = ["60 * * * *", "0 0 31 2 *", "0 9 * * Mondy", "0 25-2 * * *", "0/0 * * * *", "@reboot", "a b c d e"];
  for (const text of wrong) {
    assert.throws(() => cron(text), { code: "MK_USAGE" }, text);
    assert.throws(() => nextTimes(text), { code: "MK_TIMER_PERIOD" }, text);
  }
});

test("a schedule that earlier versions stored keeps its text, so a named timer is not replaced", () => {
  for (const text of ["@monthly", " 0  2 * * *\r", "0 9 * * FRI-SUN", "0 18 L * *", "0 9 * * 5L", "*/5 * * * * *"])
    assert.equal(plan({ cron: text as never }, now).timetable!.cron, text);
});

test("for a stored timer, a schedule for AWS keeps its meaning with a warning, or is refused with the cause", async () => {
  const warned = once(process, "warning");
  assert.deepEqual(nextTimes(cron("0 12 * * ? *")), nextTimes("12 * * * *"));
  assert.match((await warned)[0].message, /AWS.*write "0 12 \* \* \*"/);
  for (const text of ["0/15 * * * ? *", "0 12 ? * MON *"])
    for (const read of [cron, nextTimes]) assert.throws(() => read(text), /written for AWS/);
});

test("addresses and tokens may have a line end, and addresses a slash", () => {
  for (const text of ["db:7000", "db:7000\r", " db:7000/", "http://db:7000/"])
    assert.deepEqual(parseHostPort(text, "it"), { host: "db", port: 7000 });
  const key = "k".repeat(43);
  assert.deepEqual(parsePeerAddress(`db:7000/#${key}\r`, "it"), { address: { host: "db", port: 7000 }, key });
  for (const text of ["postgres://db/app/?copies=1", "postgres://db/app?copies=1\r"])
    assert.deepEqual(parseLogUrl(text), parseLogUrl("postgres://db/app?copies=1"));
  const basePathOf = (basePath: `/${string}`): unknown =>
    (app({ version: 1 }).http({ basePath }) as never as AppDefinition).httpOptions!.basePath;
  assert.deepEqual([basePathOf("/api/"), basePathOf("/")], ["/api", undefined]);
  const at = { host: "127.0.0.1", port: 1 };
  const token = "0123456789abcdef";
  assert.deepEqual(accessOn(at, `${token}\r`), { token });
  assert.throws(() => accessOn(at, `ab\u200b${token}`), /U\+200B at position 3/);
});
