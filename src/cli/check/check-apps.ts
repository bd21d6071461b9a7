/**
 * `maceken check` for apps that come without a world, the model with clients and properties that a user would write.
 * Generates such a model, searches it, and reports the model and the findings.
 */
import type { DeploymentPlan } from "../../check/verdict/deployment-plan.ts";
import type { CheckOptions } from "../../check/check.ts";
import { judgeCommit } from "../../check/commit/judge-commit.ts";
import type { RealCall } from "../../check/commit/real-calls.ts";
import { findRaces } from "../../check/generate/find-races.ts";
import { counterexampleOf, scenarioAsText } from "../../check/generate/scenario.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { type LoadedApp, loadDeployment } from "../command/load-world.ts";
import { print, printJson, printStyled } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { jsonOfSearch, reportOfSearch } from "./generated-report.ts";
import { worldAsModule } from "./generated-module.ts";
import { exportOptions, writeFinding } from "./trace-output.ts";

/** The check of a commit has a budget of its own, so its limit only ends a handler that never returns. */
const defaultSeconds = { races: 20, commit: 900 } as const;
const supportedOptions = new Set([
  "max-states",
  "max-seconds",
  "strict",
  "deployed",
  "rollback",
  "deploy-order",
  "print-world",
  "trace",
  "no-trace",
  "json",
  ...Object.keys(exportOptions),
]);

/** Returns the exit code. */
export async function checkApps(
  command: CommandSpec,
  input: CommandInput,
  apps: readonly LoadedApp[],
  { maxStates, maxSeconds, signal }: CheckOptions,
  plan: DeploymentPlan | undefined,
  realCalls: readonly RealCall[],
): Promise<number> {
  const { flags, values, lists } = input;
  const isGiven = (name: string): boolean =>
    flags[name] === true || values[name] !== undefined || (lists[name]?.length ?? 0) > 0;
  const isSupported = (name: string): boolean => supportedOptions.has(name) || (name === "from" && plan !== undefined);
  const other = Object.keys(command.options).find((name) => isGiven(name) && !isSupported(name));
  if (other !== undefined) throw usage(command, `--${other} needs a world; --print-world writes one for these apps`);
  const json = flags["json"] === true;
  if (json && flags["print-world"] === true) throw usage(command, "--print-world cannot be combined with --json");

  const [{ name, path }] = apps as [LoadedApp];
  const deployment = plan && (await loadDeployment(plan, path, apps));
  const begun = performance.now();
  const seconds = (): number => (performance.now() - begun) / 1000;
  const limits = { maxStates, signal, heedsInterrupt: true };
  const search =
    deployment === undefined
      ? await findRaces(apps, { ...limits, maxSeconds: maxSeconds ?? defaultSeconds.races })
      : await judgeCommit(apps, deployment, { ...limits, maxSeconds: maxSeconds ?? defaultSeconds.commit, realCalls });
  if (flags["print-world"] === true) {
    await print(worldAsModule(apps, search));
    return exitCode.ok;
  }
  const { finding, operations, isWhole, leftOut, gaps } = search;
  const counterexample = finding && counterexampleOf(apps, operations, finding, deployment);
  if (json) await printJson(jsonOfSearch(apps, search, counterexample, seconds()));
  else await printStyled(reportOfSearch(apps, search, counterexample, seconds()));
  // `--strict` asks whether every message was checked. No search tries every value, so `missingValues` do not count.
  if (finding === undefined || counterexample === undefined)
    return isWhole && (flags["strict"] !== true || leftOut.length + gaps.length === 0)
      ? exitCode.ok
      : exitCode.incomplete;

  await writeFinding(input, counterexample, name, {
    world: path,
    deployment,
    directories: new Map(),
    apps: new Map(apps.map((each) => [each.name, each.path])),
    scenario: scenarioAsText(finding.scenario),
  });
  return exitCode.violated;
}
