/** Goal: every client waits as long as `Retry-After` says, in each of its forms. Method: a proxy that refuses until a set time. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { Readable } from "node:stream";
import { test } from "node:test";
import { BoundedRequest } from "#maceken/archive/s3-client.js";
import { browserClient } from "#maceken/browser/browser.js";
import { parseRetryAfterMs } from "#maceken/codec/retry-after.js";
import { client, retryAfterMs, Throttled } from "#maceken/index.js";
import { client as pageClient } from "#maceken/node/clients/page-client.js";
import { valueMediaType } from "#maceken/node/http/http-protocol.js";
import { listening } from "../lib/listening.ts";

test("seconds, Unix times, repeated headers and the three forms of a date are read, in any time zone", (t) => {
  const zone = process.env["TZ"];
  t.after(() => (zone === undefined ? delete process.env["TZ"] : Object.assign(process.env, { TZ: zone })));
  process.env["TZ"] = "Asia/Tokyo";
  const nowMs = Date.UTC(2033, 10, 6, 8, 49, 30);
  const dates = ["Sun, 06 Nov 2033 08:49:37 GMT", "Sunday, 06-Nov-33 08:49:37 GMT", "Sun Nov  6 08:49:37 2033"];
  const unixTimes = [`${nowMs / 1_000 + 7}`, `${nowMs + 7_000}`];
  const repeated = ["7, 7", `${dates[0]}, ${dates[0]}`];
  for (const header of ["7", ...dates, ...unixTimes, ...repeated])
    assert.equal(parseRetryAfterMs(header, nowMs), 7_000, header);
  for (const header of [null, undefined, "", "0", "-5", "1700000000", "soon", "Sunday, 06-Nov-94 08:49:37 GMT"])
    assert.equal(parseRetryAfterMs(header, nowMs), 0, `${header}`);
  assert.ok(new Throttled(retryAfterMs(new Date(Date.now() + 3_600_000).toUTCString())).afterMs > 3_000_000);
});

const clients: readonly ((url: string, deadlineMs: number) => any)[] = [
  (url, deadlineMs) => client(`${url}/bank`, { deadlineMs }),
  (url, deadlineMs) => pageClient(`${url}/bank`, { deadlineMs }),
  (url, deadlineMs) => (browserClient(url, { deadlineMs }) as any).bank,
];

/** Refuses the first request. `times` has the times of all requests. */
async function proxy(status: number, header: string): Promise<{ url: string; times: number[] }> {
  const times: number[] = [];
  const server = createServer((request, response) => {
    request.resume();
    times.push(Date.now());
    if (times.length === 1) response.writeHead(status, { "retry-after": header }).end();
    else if (request.headers["content-type"] !== valueMediaType) response.end("null");
    else response.writeHead(200, { "content-type": valueMediaType }).end(Buffer.from([1, 1]));
  });
  return { url: `http://127.0.0.1:${await listening(server)}`, times };
}

test("clients wait for the date after a proxy's 429 or 503", async () => {
  const date = new Date(Date.now() + 2_000).toUTCString();
  const calls = clients.flatMap((open) =>
    [429, 503].map(async (status) => {
      const { url, times } = await proxy(status, date);
      assert.equal(await open(url, 60_000).count(), null);
      assert.ok(times[1]! >= Date.parse(date) - 100, `${status}: ${open}`);
    }),
  );
  await Promise.all(calls);
});

test("a 503 or a date that asks for more than the deadline leaves a call most of its time", async () => {
  const date = new Date(Date.now() + 3_600_000).toUTCString();
  const refusals = [
    [503, "3600"],
    [503, "59"],
    [503, date],
    [429, date],
  ] as const;
  const calls = clients.flatMap((open) =>
    refusals.map(async ([status, header]) => {
      const { url, times } = await proxy(status, header);
      assert.equal(await open(url, 60_000).count(), null);
      assert.ok(times[1]! - times[0]! < 30_000, `${status} ${header}: ${open}`);
    }),
  );
  await Promise.all(calls);
});

test("the S3 client gets a refusal only after the pause, and does not wait again", async () => {
  const response = { statusCode: 503, headers: { "retry-after": "0.3" }, body: Readable.from([]) };
  const beganMs = Date.now();
  await BoundedRequest.run([60_000], 0, (request) => {
    const stack: any[] = [];
    request.bound({ middlewareStack: { add: (middleware: unknown) => stack.push(middleware) } });
    return stack[0](async () => ({ response }))();
  });
  assert.ok(Date.now() - beganMs >= 250);
  assert.deepEqual(response.headers, {});
});
