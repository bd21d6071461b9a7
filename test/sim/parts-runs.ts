/**
 * Runs of parts-world.ts with what a declared world cannot have: an upgrade part by part, and bursts of requests with an
 * Idempotency-Key, without one, and only to read, which arrive at any part.
 */
import { MaceKenError } from "#maceken/index.js";
import { maskedFaults } from "#maceken/sim/sim.js";
import { nameOfPart, partOf } from "#maceken/base/part.js";
import type { Outcome } from "#maceken/base/rejection.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { drawPlan, type PlannedFault } from "#maceken/sim/faults/fault-plan.js";
import { drawSettings } from "#maceken/sim/machines/world-settings.js";
import { between, oneOf, SeededChoices } from "#maceken/sim/time/choices.js";
import type { TraceLine } from "#maceken/sim/time/timeline.js";
import { findAnyService } from "#maceken/sim/world/whole-state.js";
import { World } from "#maceken/sim/world.js";
import { cartsOf, keys, type Talker, talkers } from "./parts-world.ts";

interface Asked {
  readonly key: string;
  readonly text: string;
  readonly kind: "once" | "repeated" | "read";
  readonly burst: number;
  outcome?: Outcome<unknown>;
  /** Whether the process that has taken it is still there. */
  isAwaited?: () => boolean;
}

export interface DeployedRun {
  /** Empty if nothing is. */
  readonly wrong: string;
  /** Requests that were answered without an error, and turns. */
  readonly answered: number;
  readonly turns: number;
  readonly crashes: number;
}

/** A clock that is set forward while its part is down lets idempotency keys expire. */
const kinds = maskedFaults.filter((kind) => kind !== "clock jump");
const bursts = 30;
/** Connections pause, and messages wait in files. */
const tight = {
  inboxMemoryBytes: 200,
  inboxSpareBytes: 50,
  outboxMemoryBytes: 200,
  outboxSpareBytes: 50,
  maxWaitingRequests: 4,
};

export async function deployedRun(seed: number, trace?: (line: TraceLine) => void): Promise<DeployedRun> {
  const choices = new SeededChoices(seed);
  const count = oneOf(choices, [2, 4], "parts");
  const next = cartsOf(2) as unknown as AppDefinition;
  const parts = Array.from({ length: count }, (_, index) => nameOfPart("carts", index));
  const drawn = drawSettings(choices, oneOf(choices, [300, 3_000], "horizon"));
  const settings = { ...drawn, limits: { ...drawn.limits, ...oneOf(choices, [{}, tight], "limits") } };
  const { horizonMs } = settings;
  const deployedAtMs = between(choices, 0, horizonMs, "deployment");
  const moves = parts.map(
    (node): PlannedFault => ({
      kind: "move",
      node,
      atMs: between(choices, deployedAtMs, horizonMs, "move"),
      downMs: 100,
    }),
  );
  const run: World = new World(talkers(count), {
    choices,
    settings,
    plan: [...drawPlan(choices, { nodes: [...parts, "shop"], parts, kinds, horizonMs, maxFaults: 10 }), ...moves],
    faultyUntilMs: horizonMs + 3_000,
    settleMs: 130_000,
    // It knows neither these requests nor two versions.
    checksReference: false,
    tampering: { deployed: (name, app) => (name !== "shop" && run.timeline.nowMs >= deployedAtMs ? next : app) },
    ...(trace === undefined ? {} : { trace }),
  });
  const { timeline, machines } = run;

  // A move does nothing to a part that is just starting.
  const finishDeployment = (): void => {
    const old = parts.map((part) => machines.get(part)!).filter(({ process }) => process?.app !== next);
    for (const machine of old) machine.move(100);
    if (old.length > 0) timeline.after(500, undefined, finishDeployment);
  };
  timeline.after(horizonMs, undefined, finishDeployment);

  const asked: Asked[] = [];
  let wrong = "";
  const submit = (request: Asked, part: string): void => {
    const process = machines.get(part)!.reached();
    if (process === undefined) return;
    const { key, text, kind } = request;
    const message = kind === "read" ? { method: "noted", args: [], mustRead: true } : { method: "note", args: [text] };
    const known = Math.max(
      0,
      ...asked.map(({ key: other, outcome }) => (other === key && outcome?.ok === true ? Number(outcome.value) : 0)),
    );
    timeline.after(0, process, () => {
      request.isAwaited = () => !process.isDead;
      process.driver!.submit(
        { service: key, via: "http", ...message, key: kind === "repeated" ? text : undefined },
        (outcome) => {
          process.boundary();
          const first = request.outcome;
          if (first?.ok === true && outcome.ok && first.value !== outcome.value) wrong ||= `${text} has two answers`;
          if (kind === "read" && outcome.ok && Number(outcome.value) < known) wrong ||= `${text} has read an old state`;
          if (first?.ok !== true) request.outcome = outcome;
        },
      );
    });
  };
  for (let burst = 0; burst < bursts; burst++)
    timeline.after(between(choices, 0, horizonMs, "burst"), undefined, () => {
      const [part, key] = [oneOf(choices, parts, "burst"), oneOf(choices, [...keys, "list"], "burst")];
      for (const kind of ["once", "repeated", "once", "read", "once"] as const) {
        const request: Asked = { key, text: `${kind} ${asked.length} for ${key} at ${part}`, kind, burst };
        asked.push(request);
        submit(request, part);
        if (kind === "repeated")
          timeline.after(between(choices, 0, 500, "again"), undefined, () =>
            submit(request, oneOf(choices, parts, "again")),
          );
      }
    });

  await run.run();
  // Requests that are passed on are no work that the world knows of.
  const endMs = timeline.nowMs + 30_000;
  while (run.violation === undefined && timeline.step(endMs));

  const notesOf = (key: string): readonly string[] => {
    const { state } = machines.get(parts[key === "list" ? 0 : partOf(key, count)]!)!.kernel!.view;
    return (findAnyService(state, key) as Talker | undefined)?.notes ?? [];
  };
  if (run.violation !== undefined) wrong = `${run.violation.property}: ${run.violation.what}`;
  for (const request of asked) wrong ||= mistakeIn(request, asked, notesOf(request.key));
  return {
    wrong,
    answered: asked.filter(({ outcome }) => outcome?.ok).length,
    turns: run.history.executed,
    crashes: [...machines.values()].reduce((sum, { counts }) => sum + counts.deaths, 0),
  };
}

/** Empty if there is none. `notes`: those of its key in the end. */
function mistakeIn(request: Asked, asked: readonly Asked[], notes: readonly string[]): string {
  const { text, kind, outcome, burst } = request;
  const at = notes.indexOf(text);
  if (outcome === undefined && request.isAwaited?.() === true) return `${text} is never answered`;
  if (at !== notes.lastIndexOf(text)) return `${text} has run twice`;
  if (kind !== "read" && outcome?.ok === true && outcome.value !== at + 1) return `${text} was answered, and is lost`;
  if (kind !== "once" || at < 0) return "";
  if (outcome?.error instanceof MaceKenError && outcome.error.certainlyDidNotRun)
    return `${text} has run, and ${outcome.error.code} says that it has not`;
  const earlier = asked
    .slice(0, asked.indexOf(request))
    .filter((other) => other.burst === burst && other.kind === kind);
  return earlier.some((other) => notes.indexOf(other.text) > at) ? `${text} has overtaken another request` : "";
}
