/**
 * Goal: the threads that use the network run no preloaded module, and reach a store through MACEKEN_ARCHIVE_PROXY.
 * Method: real processes, a proxy, and a stand-in for S3 behind TLS with a private authority.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readFileSync } from "node:fs";
import { createServer, request } from "node:http";
import { type AddressInfo, connect, createServer as createTcpServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { after, describe, test } from "node:test";
import { createServer as createTlsServer } from "node:tls";
import { freePorts } from "../lib/free-ports.ts";
import { call, callOnceStarted, Folder, runArgs, type Started } from "../lib/harness.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";
import { S3Server, useS3 } from "./s3-server.ts";

const folder = new Folder();
folder.write(
  "book.ts",
  `import { app, Service } from "maceken";
  class Page extends Service {
    static messages = { write: { creates: true } };
    text = "";
    write(seed: number) { this.text = Array.from({ length: 12_000 }, (_, at) => at * seed).join(); }
  }
  export default app({ version: 1 }).keyed("pages/:id", Page);`,
);
const subject = ["-subj", "/CN=store", "-addext", "subjectAltName=IP:127.0.0.1"];
const newKey = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2"];
const openssl = (...args: string[]) =>
  execFileSync("openssl", ["req", "-x509", ...newKey, ...args], { cwd: folder.path, stdio: "pipe" });
openssl("-subj", "/CN=authority", "-keyout", "ca.key", "-out", "ca.pem");
openssl(...subject, "-CA", "ca.pem", "-CAkey", "ca.key", "-keyout", "store.key", "-out", "store.pem");
const fileOf = (name: string): Buffer => readFileSync(join(folder.path, name));

const s3 = await S3Server.start();
after(() => s3.stop());
const s3Port = Number(new URL(s3.url).port);
/** Nothing listens here, so only a proxy or a preloaded module leads to the store. */
const [closedPort, agentPort] = await freePorts(2);
useS3(`http://127.0.0.1:${closedPort}`);

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return (server.address() as AddressInfo).port;
}

function forward(from: Duplex, port: number): void {
  const to: Socket = connect(port, "127.0.0.1");
  from.on("error", () => to.destroy()).pipe(to);
  to.on("error", () => from.destroy()).pipe(from);
}

const tlsPort = await listen(
  createTlsServer({ key: fileOf("store.key"), cert: fileOf("store.pem") }, (socket) => forward(socket, s3Port)),
);
const login = `Basic ${btoa("ann:p@ss")}`;
const proxy = createServer(({ url, method, headers }, response) => {
  if (headers["proxy-authorization"] !== login) return void response.writeHead(407).end();
  const { pathname, search } = new URL(url!);
  const onward = request(`${s3.url}${pathname}${search}`, { method, headers }, (answer) =>
    answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
  );
  response.req.pipe(onward);
}).on("connect", ({ headers }, socket) => {
  if (headers["proxy-authorization"] !== login) return void socket.end("HTTP/1.1 407 Who\r\n\r\n");
  socket.write("HTTP/1.1 200 OK\r\n\r\n");
  forward(socket, tlsPort);
});
const proxyHost = `127.0.0.1:${await listen(proxy)}`;
const proxyUrl = `http://ann:p%40ss@${proxyHost}`;

folder.write(
  "redirect.cjs",
  `const { Socket } = require("node:net");
  const { connect } = Socket.prototype;
  Socket.prototype.connect = function (...args) {
    const [first] = args.flat();
    if (Number(first.port ?? first) !== ${closedPort}) return connect.apply(this, args);
    return connect.call(this, Number(process.env.REAL_PORT), "127.0.0.1");
  };`,
);
folder.write("binds.cjs", `require("node:net").createServer().listen(${agentPort}, "127.0.0.1").unref();`);
folder.write("exits.cjs", 'if (!require("node:worker_threads").isMainThread) process.exit(0);');

function runArchived(name: string, env: Record<string, string>, ...more: string[]): Started {
  return folder.start(runArgs("book.ts", "book", name, "--archive", `s3://bucket/${name}`, ...more), env);
}

async function assertArchives(node: Started, name: string): Promise<void> {
  await callOnceStarted(await node.url(), "/pages/1/write", 1);
  await node.until(/every turn is archived/, "stderr");
  await until("an object", () => [...s3.objects.keys()].some((key) => key.startsWith(`${name}/`)));
  const { code, stderr } = await node.kill("SIGTERM");
  assert.equal(code, 0, stderr);
  assert.doesNotMatch(stderr, /MK_ARCHIVE/);
}

describe("preloaded modules", () => {
  test("do not reach the archive's thread", async () => {
    const node = runArchived("redirected", { NODE_OPTIONS: "--require ./redirect.cjs", REAL_PORT: String(s3Port) });
    await node.until(/MK_ARCHIVE_UNAVAILABLE.*ECONNREFUSED/, "stderr");
    await node.kill("SIGKILL");
  });

  for (const name of ["binds", "exits"])
    test(`cannot end the archive, even one that ${name} in a thread`, async () => {
      const env = { NODE_OPTIONS: `--require ./${name}.cjs`, AWS_ENDPOINT_URL_S3: s3.url };
      await assertArchives(runArchived(name, env), name);
    });

  const skip = findPostgres() === undefined && process.env["CI"] === undefined && "PostgreSQL is not installed";
  test("cannot end the threads for a database, nor those of commands", { skip }, async (t) => {
    const postgres = await PostgresServer.create({ fsync: "off" });
    t.after(() => postgres.remove());
    const log = ["--log", `postgres://postgres@127.0.0.1:${postgres.port}/postgres?copies=1`];
    const env = { NODE_OPTIONS: "--require ./binds.cjs" };
    const node = folder.start(
      ["run", "book.ts", "--name", "book", "--http", "0", "--awake-memory", "2MB", ...log],
      env,
    );
    const url = await node.url();
    for (let id = 1; id <= 60; id++) await callOnceStarted(url, `/pages/${id}/write`, id);
    assert.equal((await node.kill("SIGTERM")).code, 0);
    assert.doesNotMatch(node.stderr, /EADDRINUSE/);
    for (const command of [
      ["query", "book", "services.get('pages/1').text.length"],
      ["effects", "pause", "book", "--owner", "pages/1"],
    ]) {
      const { code, stderr } = await folder.start([...command, ...log], env).ended;
      assert.equal(code, 0, stderr);
    }
  });
});

describe("MACEKEN_ARCHIVE_PROXY", () => {
  const overTls = {
    MACEKEN_ARCHIVE_PROXY: proxyUrl,
    AWS_ENDPOINT_URL_S3: `https://127.0.0.1:${closedPort}`,
    NODE_EXTRA_CA_CERTS: join(folder.path, "ca.pem"),
  };
  const list = (env: Record<string, string>) => folder.start(["archive", "s3://bucket/tls"], env).ended;

  test("leads parts and commands to a store with a private certificate", async () => {
    await assertArchives(runArchived("tls", overTls, "--parts", "2"), "tls");
    await assertArchives(runArchived("one", overTls), "one");
    for (const command of [
      ["archive", "s3://bucket/one", "--verify"],
      ["restore", "s3://bucket/one", "restored"],
    ]) {
      const { code, stderr } = await folder.start(command, overTls).ended;
      assert.equal(code, 0, stderr);
    }
  });

  for (const [name, env] of Object.entries({ secure: overTls, plain: { MACEKEN_ARCHIVE_PROXY: proxyUrl } }))
    test(`carries large uploads to a ${name} store`, async () => {
      const node = runArchived(name, env);
      const url = await node.url();
      await Promise.all(Array.from({ length: 120 }, (_, id) => call(url, `/pages/${id}/write`, 1_000 + id)));
      const isLarge = ([key, bytes]: [string, Buffer]) => key.startsWith(`${name}/`) && bytes.length > 2 ** 21;
      await until(
        "a large object",
        () => [...s3.objects].some(isLarge),
        () => node.stderr,
      );
      await assertArchives(node, name);
      const { code, stderr } = await folder.start(["archive", `s3://bucket/${name}`, "--verify"], env).ended;
      assert.equal(code, 0, stderr);
    });

  test("speaks SOCKS, and leaves the store's name to the proxy with socks5h", async () => {
    const asked = new Set<string>();
    const socks = createTcpServer(async (socket) => {
      await once(socket, "data");
      socket.write(Uint8Array.of(5, 0));
      const [request] = (await once(socket, "data")) as [Buffer];
      asked.add(request[3] === 3 ? request.toString("latin1", 5, 5 + request[4]!) : request.subarray(4, 8).join("."));
      socket.write(Uint8Array.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0));
      forward(socket, s3Port);
    });
    const at = `127.0.0.1:${await listen(socks)}`;
    for (const [scheme, host] of [
      ["socks5", "127.0.0.1"],
      ["socks5h", "localhost"],
    ] as const) {
      const env = { MACEKEN_ARCHIVE_PROXY: `${scheme}://${at}`, AWS_ENDPOINT_URL_S3: `http://${host}:${closedPort}` };
      await assertArchives(runArchived(scheme, env), scheme);
    }
    assert.deepEqual([...asked], ["127.0.0.1", "localhost"]);
  });

  test("also carries the request for the credentials of a profile with SSO", async () => {
    const startUrl = "https://sso.example";
    mkdirSync(join(folder.path, ".aws/sso/cache"), { recursive: true });
    const profile = { sso_start_url: startUrl, sso_region: "us-east-1", sso_account_id: "1", sso_role_name: "a" };
    folder.write(
      ".aws/config",
      `[default]\n${Object.entries(profile)
        .map((each) => each.join("="))
        .join("\n")}\n`,
    );
    folder.write(
      `.aws/sso/cache/${hash("sha1", startUrl)}.json`,
      '{"accessToken":"a","expiresAt":"2999-01-01T00:00:00Z"}',
    );
    const paths: string[] = [];
    const refusing = createServer(({ url }, response) => {
      paths.push(new URL(url!).pathname);
      response.writeHead(403).end();
    });
    await list({
      MACEKEN_ARCHIVE_PROXY: `http://127.0.0.1:${await listen(refusing)}`,
      HOME: folder.path,
      AWS_CONFIG_FILE: join(folder.path, ".aws/config"),
      AWS_PROFILE: "default",
      AWS_ENDPOINT_URL_SSO: `http://127.0.0.1:${closedPort}`,
      AWS_EC2_METADATA_DISABLED: "true",
    });
    assert.equal(paths[0], "/federation/credentials");
  });

  test("is the only variable that does: a private certificate works without it, and HTTPS_PROXY is ignored", async () => {
    const closed = `http://127.0.0.1:${closedPort}`;
    const direct = { ...overTls, MACEKEN_ARCHIVE_PROXY: "", AWS_ENDPOINT_URL_S3: `https://127.0.0.1:${tlsPort}` };
    await assertArchives(runArchived("direct", { ...direct, HTTPS_PROXY: closed, HTTP_PROXY: closed }), "direct");
  });

  test("has errors that name the proxy and the cause, but no password", async () => {
    for (const [change, expected] of [
      [{ NODE_EXTRA_CA_CERTS: "" }, `through the proxy ${proxyHost}: .*certificate`],
      [{ MACEKEN_ARCHIVE_PROXY: `http://ann:secret@${proxyHost}` }, `through the proxy ${proxyHost}: .*407`],
      [{ MACEKEN_ARCHIVE_PROXY: `http://ann:100%secret@${proxyHost}` }, "write % as %25"],
      [{ MACEKEN_ARCHIVE_PROXY: "ann:secret@host" }, "^MK_USAGE: MACEKEN_ARCHIVE_PROXY is not"],
    ] as const) {
      const { code, stderr } = await list({ ...overTls, ...change });
      assert.notEqual(code, 0);
      assert.match(stderr, new RegExp(expected));
      assert.doesNotMatch(stderr, /secret|p%40ss/);
    }
  });
});
