/**
 * Goal: an archive works with S3 as it is used for backups, and no answer of a store can hang it or fill its memory. Method: Amazon's client with
 * made-up credentials, and a server on loopback that is told to misbehave.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import type { ServerResponse } from "node:http";
import { join } from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { S3Store } from "#maceken/archive/s3-store.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { S3Server, useS3 } from "./s3-server.ts";

const root = scratchDirectory("s3");
let server: S3Server;

const bytes = new Uint8Array([1, 2, 3]);
const namesIn = async (store: S3Store, prefix = "", after?: string): Promise<string> =>
  (await store.list("a", prefix, after)).map(({ name }) => name).join();

describe("a store in S3", () => {
  beforeEach(async () => {
    server = await S3Server.start();
    useS3(server.url);
  });
  afterEach(() => server.stop());

  test("a bucket with Object Lock takes objects, and only hides them when they are removed", async () => {
    server.isLocked = true;
    const store = new S3Store("bucket", "");
    await store.put("a", "log-1", bytes);
    assert.equal(await store.remove("a", "log-1"), "hidden");
  });

  test("a directory bucket is listed in order, from any name on", async () => {
    process.env["AWS_S3_DISABLE_EXPRESS_SESSION_AUTH"] = "true";
    const store = new S3Store("bucket--use1-az4--x-s3", "nodes");
    for (const name of ["log-1", "log-2", "log-3", "log-4", "part-1"]) await store.put("a", name, bytes);
    assert.equal(await namesIn(store, "log-", "log-1"), "log-2,log-3,log-4");
    assert.deepEqual(await store.folders(), ["a"]);
  });

  test("address and region come from the environment or the shared configuration", async () => {
    // By name, because the client never puts a bucket in front of a number.
    const url = server.url.replace("127.0.0.1", "localhost");
    const ways: [config: string, environment: object, region: string][] = [
      [`[default]\nendpoint_url = ${url}\nregion = eu-west-1`, {}, "eu-west-1"],
      [`[profile b]\nservices = s\n[services s]\ns3 =\n  endpoint_url = ${url}`, { AWS_PROFILE: "b" }, "us-east-1"],
      ["", { AWS_ENDPOINT_URL_S3: "", AWS_ENDPOINT_URL: url, AWS_DEFAULT_REGION: "eu-north-1" }, "eu-north-1"],
    ];
    for (const [at, [config, environment, region]] of ways.entries()) {
      useS3(server.url);
      const [file, secrets] = [join(root, `config-${at}`), join(root, `credentials-${at}`)];
      writeFileSync(file, config);
      writeFileSync(secrets, "[b]\naws_access_key_id = fake\naws_secret_access_key = fake");
      for (const name of ["AWS_ENDPOINT_URL_S3", "AWS_REGION"]) delete process.env[name];
      Object.assign(process.env, { AWS_CONFIG_FILE: file, AWS_SHARED_CREDENTIALS_FILE: secrets }, environment);
      await new S3Store("bucket", "").put("a", region, bytes);
      assert.ok(server.objects.has(`a/${region}`));
      assert.equal(server.region, region);
    }
  });

  test("a bucket in another region is found there", async () => {
    server.instead = (response) =>
      server.region !== "eu-west-1" &&
      response
        .writeHead(301, { "x-amz-bucket-region": "eu-west-1" })
        .end("<Error><Code>PermanentRedirect</Code></Error>");
    assert.deepEqual(await new S3Store("bucket", "").folders(), []);
  });

  test("each page of a list has its own time, and one that hangs or is cut off is asked for again", async () => {
    const names = Array.from({ length: 15 }, (_, at) => `log-${at + 10}`);
    for (const name of names) server.objects.set(`a/${name}`, Buffer.alloc(1));
    const faults: Record<number, (response: ServerResponse) => unknown> = {
      2: () => true,
      4: (response) => response.write("<ListBucketResult>"),
      6: (response) => response.write("<ListBucketResult>", () => response.destroy()),
    };
    server.instead = (response) => faults[server.requests]?.(response);
    assert.equal(await namesIn(new S3Store("bucket", "", [300, 60_000, 60_000])), names.join());
  });

  test("answers without end are errors", async () => {
    const flood = (response: ServerResponse): unknown =>
      response.write(Buffer.alloc(2 ** 20, " "), (error) => error || flood(response));
    const page = (more: string) => (response: ServerResponse) =>
      response.end(`<ListBucketResult><IsTruncated>true</IsTruncated>${more}</ListBucketResult>`);
    const drip = (response: ServerResponse): void => {
      const timer = setInterval(() => response.write(" "), 20);
      response.on("close", () => clearInterval(timer));
    };
    const [patient, hasty] = [new S3Store("bucket", ""), new S3Store("bucket", "", [200, 200])];
    const ways: [(response: ServerResponse) => unknown, () => Promise<unknown>, RegExp][] = [
      [flood, () => patient.folders(), /more than 16 MiB/],
      [(response) => flood(response.writeHead(403)), () => patient.get("a", "b"), /more than 16 MiB/],
      [
        (response) => flood(response.setHeader("content-length", 2 ** 40)),
        () => patient.get("a", "b"),
        /more than 2048 MiB/,
      ],
      [page(""), () => patient.folders(), /does not come to its end/],
      [page("<NextContinuationToken>a</NextContinuationToken>"), () => patient.folders(), /does not come to its end/],
      [drip, () => hasty.get("a", "b"), /has not answered/],
      [() => {}, () => hasty.put("a", "b", bytes), /has not answered/],
    ];
    for (const [answer, ask, message] of ways) {
      server.instead = (response) => [answer(response)];
      await assert.rejects(ask, { code: "MK_ARCHIVE_UNAVAILABLE", message });
    }
  });
});
