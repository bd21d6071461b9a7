/**
 * Deploys versions of the marketplace's apps, one after the other, while its customers trade: each new process takes its node over from the old one.
 * Some versions are bad. Every request of the customers is timed, and the marketplace's own audit decides.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { NodeProcess } from "../../examples/lib/node-process.ts";
import { Cluster } from "../../examples/marketplace/trial/cluster.ts";
import { Figures } from "../../examples/marketplace/trial/figures.ts";
import { Ledger } from "../../examples/marketplace/trial/ledger.ts";
import { Progress } from "../../examples/marketplace/trial/progress.ts";
import { runTrial } from "../../examples/marketplace/trial/trial.ts";
import { post } from "../lib/post.ts";
import { type Fault, hanging } from "./faults.ts";
import { Machines } from "./machines.ts";

export interface Deployment {
  readonly version: number;
  readonly node: string;
  readonly fault: Fault | undefined;
  /** The longest that a request waited which was under way at some time of the deployment. */
  longestMs: number;
}

export interface DeploymentsResult {
  readonly deployments: readonly Deployment[];
  readonly requests: number;
  readonly longestMs: number;
  /** Requests that were refused or broken off, and what the audit found. */
  readonly violations: readonly string[];
  /** Where the data and the output of the nodes are, if something was wrong. */
  readonly folder: string;
}

const appFile = fileURLToPath(new URL("version.ts", import.meta.url));
const betweenMs = 200;
const fillAtOnce = 10_000;

export interface DeploymentsOptions {
  readonly versions: number;
  /** By the number of the deployment, from 0. */
  readonly faults: ReadonlyMap<number, Fault>;
  readonly seed: number;
  /** How many objects the bank has beside its own, from its first deployment on. */
  readonly objects?: number;
  /** Whether each version runs on another machine than the one before. */
  readonly machines?: boolean;
  onDeployed?(deployment: Deployment): void;
}

export async function deployMany({
  versions,
  faults,
  seed,
  objects = 0,
  machines: areMachines = false,
  onDeployed = () => {},
}: DeploymentsOptions): Promise<DeploymentsResult> {
  const folder = mkdtempSync(join(tmpdir(), "deployments-"));
  const machines = areMachines ? await Machines.prepare(folder) : undefined;
  const { log } = machines ?? {};
  const options = { seconds: 0, killsPerSecond: 0, seed, log, keep: false, withoutKen: false, withBug: false };
  const cluster = await Cluster.prepare(folder, options);
  const stop = (): void => cluster.stop();
  process.once("exit", stop);
  const ledger = new Ledger();
  const figures = new Figures(cluster.nodes);
  const progress = new Progress(cluster, figures, ledger);
  const violations: string[] = [];
  const deployments: Deployment[] = [];
  await machines?.balance(cluster.nodes);
  const { fetch } = globalThis;
  if (machines !== undefined) globalThis.fetch = (url, how) => fetch(machines.through(String(url)), how);
  const traffic = timeRequests(violations);
  const running = new Map<string, number>();

  const deployAll = async (): Promise<void> => {
    // Customers have opened their accounts by then.
    await delay(betweenMs);
    for (let at = 0; at < versions; at++) {
      const node = cluster.nodes[at % cluster.nodes.length]!;
      const fault = faults.get(at);
      const deployment: Deployment = { version: at + 2, node: node.name, fault, longestMs: 0 };
      const beganMs = performance.now();
      const before = running.get(node.name);
      const problem = await deploy(node, deployment, before, machines);
      if (problem !== undefined) violations.push(`version ${deployment.version} of the ${node.name}: ${problem}`);
      if (fault === undefined) running.set(node.name, deployment.version);
      await delay(betweenMs);
      deployment.longestMs = traffic.longestSince(beganMs);
      deployments.push(deployment);
      onDeployed(deployment);
      if (at === 0) for (let left = objects; left > 0; left -= fillAtOnce) await ask(node, "fill", fillAtOnce);
    }
    traffic.stop();
  };

  try {
    const { findings } = await runTrial(options, { cluster, ledger, figures, progress }, deployAll);
    violations.push(...findings.flatMap((finding) => finding.violations));
  } finally {
    traffic.stop();
    globalThis.fetch = fetch;
    cluster.stop();
    await machines?.stop();
    process.off("exit", stop);
  }
  if (violations.length === 0) rmSync(folder, { recursive: true, force: true });
  const longestMs = Math.max(0, ...deployments.map((each) => each.longestMs));
  return { deployments, requests: traffic.count, longestMs, violations, folder };
}

/** Returns what was not as it should be. `before`: the version that runs; undefined for the app as it is in the examples. */
async function deploy(
  node: NodeProcess,
  { version, fault }: Deployment,
  before: number | undefined,
  machines: Machines | undefined,
): Promise<string | undefined> {
  const start = (number: number, planted: Fault | undefined, ...flags: string[]): Promise<string | undefined> => {
    const [program, maceken, run, original, ...usual] = node.command as [string, string, string, string];
    const { options = usual, ...elsewhere } = machines?.next(node.name, usual) ?? {};
    const environment = {
      ...elsewhere,
      DEPLOYED_APP: original.slice(original.indexOf("marketplace/") + "marketplace/".length),
      DEPLOYED_VERSION: String(number),
      ...(planted === undefined ? {} : { DEPLOYED_FAULT: planted }),
    };
    const command = [program, maceken, run, appFile, ...options, "--take-over", ...flags];
    return node.replace(command, environment, (text, next) => text.includes(hanging) && next.kill("SIGKILL"));
  };
  const how = await start(version, fault);
  if (fault !== undefined && fault !== "upgrades wrongly")
    return how === undefined ? `it took over, although it ${fault}` : undefined;
  if (how !== undefined) return `it did not take over: ${how}`;
  const told = await ask(node, "version");
  if (fault === undefined) return told === version ? undefined : `its check was answered ${JSON.stringify(told)}`;
  const back = await start(before ?? 1, undefined, "--take-back-from", String(version));
  return back === undefined ? undefined : `it could not be taken back: ${back}`;
}

async function ask(node: NodeProcess, method: string, ...args: unknown[]): Promise<unknown> {
  const response = await post(`${node.http}/release/${method}`, args);
  return response.json();
}

/** Times all requests of this process until `stop`, and notes those that fail. */
function timeRequests(violations: string[]): {
  readonly count: number;
  longestSince(ms: number): number;
  stop(): void;
} {
  const { fetch } = globalThis;
  const ended: { readonly beganMs: number; readonly endedMs: number }[] = [];
  globalThis.fetch = async (...request) => {
    const beganMs = performance.now();
    const [url] = request;
    try {
      const response = await fetch(...request);
      if (response.status >= 500) violations.push(`${String(url)} was answered ${response.status}`);
      return response;
    } catch (error) {
      const { name, message, cause } = error as Error;
      // The client stops waiting after a time, which is noted as such.
      if (name !== "TimeoutError") violations.push(`${String(url)} failed: ${message}, ${String(cause)}`);
      throw error;
    } finally {
      ended.push({ beganMs, endedMs: performance.now() });
    }
  };
  return {
    get count() {
      return ended.length;
    },
    longestSince: (ms) =>
      ended.reduce((most, { beganMs, endedMs }) => (endedMs < ms ? most : Math.max(most, endedMs - beganMs)), 0),
    stop: () => void (globalThis.fetch = fetch),
  };
}
