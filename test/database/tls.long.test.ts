/**
 * Goal: connections to PostgreSQL use TLS if they can, and leave the machine without it only if the settings allow that. Method: real
 * servers with and without TLS. A node does not recognise "127.1" as loopback, so that host stands for a remote one.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync, chownSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { parseLogUrl } from "#maceken/database/log-url.js";
import { DatabaseSession } from "#maceken/database/session.js";
import { app } from "#maceken/index.js";
import { findPostgres, PostgresServer, serverUser } from "../lib/postgres.ts";
import { started } from "../lib/started-node.ts";

async function outcomeOf(url: string, variable?: string): Promise<string> {
  if (variable !== undefined) process.env["PGSSLMODE"] = variable;
  try {
    const session = await DatabaseSession.open(parseLogUrl(url), "test");
    const { rows } = await session.query("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()", [], 10_000);
    session.close();
    return rows[0]!["ssl"] ? "tls" : "plain";
  } catch {
    return "refused";
  } finally {
    delete process.env["PGSSLMODE"];
  }
}

test("TLS comes first", { skip: findPostgres() === undefined }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "tls-"));
  chmodSync(folder, 0o777);
  const [key, certificate, hba] = [join(folder, "key"), join(folder, "certificate"), join(folder, "hba")];
  const request = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost"];
  execFileSync("openssl", [...request, "-keyout", key, "-out", certificate], { stdio: "pipe" });
  const user = serverUser();
  if (user !== undefined) chownSync(key, user.uid, user.gid);
  writeFileSync(hba, "local all all trust\nhostnossl all all all trust\nhostssl all postgres all trust\n");
  const settings = { ssl: "on", ssl_key_file: key, ssl_cert_file: certificate, hba_file: hba };
  const offers = await PostgresServer.create({ ...settings, unix_socket_directories: folder });
  const lacks = await PostgresServer.create();
  t.after(async () => {
    await Promise.all([offers.remove(), lacks.remove()]);
    rmSync(folder, { recursive: true });
  });
  await offers.run("CREATE ROLE plain LOGIN");
  const urlOf = ({ port }: PostgresServer, host: string, role = "postgres"): string =>
    `postgres://${role}@${host}:${port}/postgres?copies=1`;

  // The columns: a server that offers TLS, one that lacks it, and one that admits the role only without it.
  for (const [host, mode, expected] of [
    ["127.0.0.1", "", "tls plain plain"],
    ["localhost", "", "tls plain plain"],
    ["127.1", "", "tls refused refused"],
    ["127.1", "prefer", "tls plain plain"],
    ["127.1", "allow", "tls plain plain"],
    ["127.1", "disable", "plain plain plain"],
    ["127.0.0.1", "no-verify", "tls refused refused"],
    ["127.0.0.1", "verify-full", "refused refused refused"],
  ] as const) {
    const urls = [urlOf(offers, host), urlOf(lacks, host), urlOf(offers, host, "plain")];
    const [byUrl, byVariable]: [string[], string[]] = [[], []];
    for (const url of urls) {
      byUrl.push(await outcomeOf(mode ? `${url}&sslmode=${mode}` : url));
      byVariable.push(await outcomeOf(url, mode));
    }
    assert.deepEqual([byUrl.join(" "), byVariable.join(" ")], [expected, expected], `${host} ${mode}`);
  }
  assert.equal(await outcomeOf(urlOf(lacks, "127.1"), "misspelt"), "refused");
  assert.equal(await outcomeOf(`${urlOf(lacks, "localhost")}&host=127.1`), "refused");
  assert.equal(await outcomeOf(`${urlOf(offers, "127.1")}&uselibpqcompat=true`), "tls");
  assert.equal(await outcomeOf(`${urlOf(offers, "localhost")}&sslmode=verify-full&sslrootcert=${certificate}`), "tls");
  assert.equal(await outcomeOf(urlOf(offers, encodeURIComponent(folder))), "plain");

  const empty = app({ version: 1 });
  await assert.rejects(started(empty, { log: urlOf(lacks, "127.1") }), {
    code: "MK_DATABASE_UNAVAILABLE",
    remedy: /sslmode=disable/,
  });
  await using _node = await started(empty, { log: urlOf(offers, "127.1") });
  const connections = await offers.run(
    "SELECT ssl FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE application_name LIKE 'maceken%' OR application_name ~ '^[0-9]+@'",
  );
  assert.ok(connections.length >= 2 && connections.every(({ ssl }) => ssl), JSON.stringify(connections));
});
