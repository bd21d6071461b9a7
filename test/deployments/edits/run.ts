/** Suspends a drawn method at each of its awaits, deploys a drawn commit, and compares what the call does with the judge. */
import assert from "node:assert/strict";
import { Random } from "../../lib/random.ts";
import { VersionedNode } from "../../keys/sleep/versions.ts";
import { drawWorkflow, flagCount } from "./draw.ts";
import { type Edit, edited, edits } from "./edits.ts";
import { type Inputs, JudgedCall, nativeLog } from "./judge.ts";
import { withoutFlows } from "./older-frames.ts";
import { allStatements, allSteps, argument, callees, hasStep, items, textOf, type Workflow } from "./workflow.ts";

interface Commit {
  readonly before: Workflow;
  readonly after: Workflow;
  readonly edits: readonly Edit[];
}

interface Trial extends Inputs {
  /** How many steps end before the deployment. */
  readonly stepsBefore: number;
  /** How many more end before the old code is started again. */
  readonly stepsBeforeTakeBack: number;
  readonly sleeps: boolean;
  /** Whether the frame is stored as 0.5.0 does it, if the edit allows that. */
  readonly isOlder: boolean;
}

export type Outcome = "continued" | "refused" | "taken back";

/** Consecutive seeds go through all edits, and two rounds of three combine each with one or two further edits. */
function drawCommit(seed: number, random: Random): Commit {
  const first = edits[seed % edits.length]!;
  const isMixed = Math.floor(seed / edits.length) % 3 > 0 && !first.comesAlone;
  for (;;) {
    const others = Array.from({ length: isMixed ? 1 + random.below(2) : 0 }, () =>
      random.from(edits.filter(({ comesAlone }) => !comesAlone)),
    );
    const chosen = [first, ...others];
    const before = drawWorkflow(random);
    const after = chosen.reduce<Workflow | undefined>((last, edit) => last && edited(last, edit, random), before);
    if (after !== undefined && !replacesStep(before, after)) return { before, after, edits: chosen };
  }
}

/** A step that goes, and another of the same callee that comes, look like one step with other arguments. */
function replacesStep(before: Workflow, after: Workflow): boolean {
  const onlyIn = (one: Workflow, other: Workflow): string[] =>
    allSteps(one.body).flatMap(({ id, callee }) => (hasStep(other.body, id) ? [] : [callee]));
  return onlyIn(before, after).some((callee) => onlyIn(after, before).includes(callee));
}

/** Other edits may hide the rename of a method, and the counter of a new loop may hide that of another counter. */
function hidesRename({ before, after, edits }: Commit): boolean {
  const renamesCounter = allStatements(before.body).some(
    (each) => each.kind === "increment" && before.variableNames[each.variable] !== after.variableNames[each.variable],
  );
  return before.name !== after.name || (renamesCounter && edits.some(({ name }) => name === "add a retry loop"));
}

/** One trial for each await that some of the drawn inputs reach. */
function drawTrials(workflow: Workflow, random: Random): Trial[] {
  const byStep = new Map<number, Trial[]>();
  for (let i = 0; i < 60; i++) {
    const flags = Array.from({ length: flagCount }, () => random.chance(50));
    const failures = i % 3 === 0 ? [] : Array.from({ length: 30 }, (_, at) => at).filter(() => random.chance(25));
    for (const [stepsBefore, id] of new JudgedCall(workflow, { flags, failures }).advance().steps.entries()) {
      const stepsBeforeTakeBack = random.chance(30) ? random.below(3) : Infinity;
      const trial = {
        flags,
        failures,
        stepsBefore,
        stepsBeforeTakeBack,
        sleeps: random.chance(40),
        isOlder: random.chance(40),
      };
      byStep.set(id, [...(byStep.get(id) ?? []), trial]);
    }
  }
  return [...byStep.values()].map((trials) => random.from(trials));
}

/** Each step waits for an event, which the message `use` settles. */
function membersOf(workflow: Workflow): string {
  return `items = ${JSON.stringify(items)}; options = []; flags; failures; event; count = 0;
    make(flags, failures) { this.flags = flags; this.failures = failures; void this.report(this.${workflow.name}("${argument}")); }
    async report(call) { try { await call; this.note("done"); } catch { this.note("failed"); } this.event = undefined; }
    note(...words) { this.log.push(words.join(" ")); }
    ${callees.map((name) => `${name}(...values) { this.note("${name}", ...values); return this.event = this.turn.event(); }`).join("\n")}
    use() {
      if (this.event === undefined) return false;
      const position = this.count++;
      if (this.failures.includes(position)) this.event.reject(new Rejection("no"));
      else this.event.resolve("r" + position);
      return true;
    }
    show() { return this.log; }
    ${textOf(workflow)}`;
}

const maxSteps = 500;
const movedStep = /places with the (?:call|write)/;

function runTrial(commit: Commit, trial: Trial): Outcome {
  const { before, after } = commit;
  const judged = new JudgedCall(before, trial);
  const isOlder = trial.isOlder && commit.edits.every(({ fitsOlderFrames }) => fitsOlderFrames);
  const node = new VersionedNode(
    { order: membersOf(before), ...(isOlder && { compiled: withoutFlows }) },
    trial.sleeps,
  );
  const advance = (count: number): void => {
    judged.advance(count);
    for (let i = 0; i < Math.min(count, maxSteps); i++) if (!node.call("a", "use")) break;
  };
  const deploy = (workflow: Workflow, takesBack: boolean): boolean => {
    const what = takesBack ? "the take-back" : "the deployment";
    const refusal = node.deploy({ order: membersOf(workflow), version: takesBack ? 1 : 2, takesBack });
    const hasPlace = hasStep(workflow.body, judged.waitsAt!);
    const said = refusal?.message ?? node.notes("warn").join();
    if (commit.edits.every(({ keepsOrder }) => keepsOrder)) assert.doesNotMatch(said, movedStep);
    if (refusal === undefined) {
      assert.ok(hasPlace, `${what} has started, although step ${judged.waitsAt} is gone`);
      judged.continueIn(workflow);
      return true;
    }
    assert.equal(refusal.code, "MK_FRAMES_OUTDATED", refusal.message);
    const isCombinable = !takesBack && !hidesRename(commit);
    const isHarmless = commit.edits.every((edit) => edit[takesBack ? "mustTakeBack" : "mustStart"]);
    const mustStart = isHarmless && (commit.edits.length === 1 || isCombinable);
    assert.ok(!(mustStart && hasPlace), `${what} is refused at step ${judged.waitsAt}: ${refusal.message}`);
    return false;
  };

  node.call("a", "make", trial.flags, trial.failures);
  advance(trial.stepsBefore);
  let outcome: Outcome = deploy(after, false) ? "continued" : "refused";
  advance(trial.stepsBeforeTakeBack);
  if (outcome === "continued" && judged.waitsAt !== undefined && deploy(before, true)) outcome = "taken back";
  advance(Infinity);
  const log = node.call("a", "show");
  assert.deepEqual(log, judged.log, `${outcome} with\n  ${log.join(", ")}\ninstead of\n  ${judged.log.join(", ")}`);
  if (outcome !== "refused") assertNoStepLost(commit, trial);
  return outcome;
}

/** If no step fails, each step that both versions have runs as often as in one of them, or a number of times in between. */
function assertNoStepLost({ before, after }: Commit, { flags, failures, stepsBefore }: Trial): void {
  if (failures.some((position) => position < stepsBefore)) return;
  const inputs = { flags, failures: [] };
  const mixed = new JudgedCall(before, inputs).advance(stepsBefore);
  const { waitsAt } = mixed;
  mixed.continueIn(after);
  const calls = [mixed, new JudgedCall(before, inputs), new JudgedCall(after, inputs)].map((call) => call.advance());
  for (const { id } of allSteps(before.body).filter((step) => hasStep(after.body, step.id))) {
    const [count, ...unmixed] = calls.map(({ steps }) => steps.filter((each) => each === id).length);
    assert.ok(count! >= Math.min(...unmixed), `a call at step ${waitsAt} skips step ${id}`);
    assert.ok(count! <= Math.max(...unmixed), `a call at step ${waitsAt} repeats step ${id}`);
  }
}

export interface SeedResult {
  readonly edits: readonly string[];
  readonly outcomes: readonly Outcome[];
  /** Its first line says what has happened. The trial and both texts follow. */
  readonly violation?: string;
}

export async function runSeed(seed: number): Promise<SeedResult> {
  const random = new Random(seed);
  const commit = drawCommit(seed, random);
  const versions = [commit.before, commit.after];
  const result = { edits: commit.edits.map(({ name }) => name), outcomes: [] as Outcome[] };
  for (const trial of drawTrials(commit.before, random)) {
    for (const version of versions)
      assert.deepEqual(new JudgedCall(version, trial).advance().log, await nativeLog(version, trial), textOf(version));
    try {
      result.outcomes.push(runTrial(commit, trial));
    } catch (error) {
      const what = error instanceof assert.AssertionError ? error.message : (error as Error).stack;
      const lines = [
        `seed ${seed}, ${result.edits.join(", ")}: ${what}`,
        JSON.stringify(trial),
        ...versions.map(textOf),
      ];
      return { ...result, violation: lines.join("\n") };
    }
  }
  return result;
}
