/** Prometheus' own tool, for tests of the alerts. CI installs it. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

export const alertsFile = fileURLToPath(new URL("../../docs/monitoring/alerts.yml", import.meta.url));

const isMissing = spawnSync("promtool", ["--version"]).error !== undefined;
export const skip = isMissing && process.env["CI"] === undefined ? "promtool is not installed" : false;

export function promtool(args: readonly string[], input = ""): void {
  const { status, stdout, stderr } = spawnSync("promtool", args, { input, encoding: "utf8" });
  assert.equal(status, 0, stdout + stderr);
}
