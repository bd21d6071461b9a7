/** Goal: the adapter passes Better Auth's own test suites. Method: Vitest runs them from their npm package, against the packed MaceKen and a real node. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  installedProject,
  packInto,
  removeDirectory,
  temporaryDirectory,
  writeFiles,
} from "../lib/consumer-project.ts";

const program = `
import * as suites from "@better-auth/test-utils/adapter";
import { app, startNode } from "maceken";
import { LoginRow, Logins, macekenAdapter } from "maceken/better-auth";

const product = app({ version: 1 }).keyed("logins/:realm", Logins).keyed("logins/:realm/loginRows/:id", LoginRow);
// The other tests of the adapter audit the heap, which would take a sixth of the time here.
const node = await startNode({ app: product, name: "product", data: "data", audit: "off" });
let realm = 0;
const { execute } = await suites.testAdapter({
  adapter: () => macekenAdapter((options) => node.client("logins", options)(String(realm))),
  // The suites expect empty tables after a migration.
  runMigrations() {
    realm++;
  },
  overrideBetterAuthOptions: (options) => ({ ...options, telemetry: { enabled: false } }),
  tests: Object.keys(suites).filter((name) => /^(?!create).*TestSuite$/.test(name)).map((name) => suites[name]()),
  onFinish: () => node.stop(),
});
execute();
`;

interface Report {
  readonly testResults: { assertionResults: { fullName: string; status: string; failureMessages: string[] }[] }[];
}

test("all of Better Auth's adapter suites pass, and no test is skipped", (t) => {
  const project = temporaryDirectory("better-auth");
  t.after(() => removeDirectory(project));
  installedProject(project, packInto(project), ["@better-auth", "better-auth", "vitest"]);
  writeFiles(project, { "suites.test.mjs": program });
  const options = [
    "--reporter=json",
    "--outputFile=report.json",
    "--testTimeout=120000",
    "--hookTimeout=120000",
    "--silent",
  ];
  const { status, stderr } = spawnSync(process.execPath, ["node_modules/vitest/vitest.mjs", "run", ...options], {
    cwd: project,
    env: { ...process.env, BETTER_AUTH_TELEMETRY: "0" },
    encoding: "utf8",
  });
  const text = readFileSync(join(project, "report.json"), "utf8");
  const results = (JSON.parse(text) as Report).testResults.flatMap((file) => file.assertionResults);
  const others = results.filter((result) => result.status !== "passed");
  assert.deepEqual(
    others.map((result) => `${result.fullName}: ${result.failureMessages[0] ?? result.status}`),
    [],
  );
  assert.equal(status, 0, `${stderr}\n${text.slice(0, 2_000)}`);
  assert.ok(results.length >= 468, `only ${results.length} tests have run`);
  t.diagnostic(`${results.length} tests have passed`);
});
