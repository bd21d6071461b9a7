/**
 * Writes the test that repeats a failed simulation, for people to keep. First it looks for a test with `startSystem`: the
 * same calls and faults, which a reader can follow step by step. Each candidate is run before it is printed. What a system in a
 * test cannot repeat, such as a slow disk or a message that took long, needs `simulate` with the same seed.
 */
import { partOf } from "../base/part.ts";
import { basename } from "node:path";
import { performance } from "node:perf_hooks";
import { temporalInCode } from "../codec/temporal.ts";
import type { Duration } from "../base/duration.ts";
import type { PlannedFault, SimulateOptions, SimulationViolation } from "../sim/sim.ts";
import { askedName } from "../sim/world/keys-of-kinds.ts";
import { type Member, membersOf } from "../sim/world/members.ts";
import { type WorldDefinition, noHandlerThrows } from "../sim/world/world-definition.ts";
import { systemOf, type SystemUnderTest } from "./system-under-test.ts";
import { RuleBroken } from "./watched-world.ts";

interface Step {
  readonly atMs: number;
  readonly kind: "call" | "last call" | "fault";
  readonly code: string;
  run(system: SystemUnderTest): void | Promise<void>;
}

type Ask = Readonly<Record<string, (...args: readonly unknown[]) => Promise<unknown>>>;

const maxSeeds = 20;
const ignore = (): void => {};

/** `file`: the module of the world. `options`: those of the simulation that found it. `maxMs`: how long it looks for a test with `startSystem`. */
export async function repeatingTest(
  definition: WorldDefinition,
  violation: SimulationViolation,
  file: string,
  options: Pick<SimulateOptions, "faults" | "faultyMs" | "settleMs">,
  maxMs = 5_000,
): Promise<string> {
  const steps = isWatched(definition, violation) ? stepsOf(definition, violation) : undefined;
  const found = steps && (await findSeed(definition, violation, steps, maxMs));
  const world = JSON.stringify(`./${basename(file)}`);
  const title = JSON.stringify(violation.property);
  if (steps === undefined || found === undefined) {
    const given = Object.entries(options).filter(([, value]) => value !== undefined);
    const settings = [["seed", violation.seed], ["seeds", 1], ...given]
      .map(([name, value]) => `${String(name)}: ${JSON.stringify(value)}`)
      .join(", ");
    return `import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate } from "maceken/sim";
import world from ${world};

test(${title}, async () => {
  const { violation } = await simulate(world, { ${settings} });
  assert.equal(violation, undefined, violation && \`\${violation.property}: \${violation.what}\`);
});
`;
  }
  const taken = stepsIn(found, steps);
  const lines = taken.flatMap(({ code }, at) => {
    const ms = found.hasPauses ? pauseOf(taken, at) : 0;
    return ms === 0 ? [code] : [`await system.advance("${ms} ms");`, code];
  });
  return `import { test } from "node:test";
import { startSystem } from "maceken/testing";
import world from ${world};

test(${title}, async () => {
  await using system = await startSystem(world, { seed: ${found.seed} });
${lines.map((line) => `  ${line}\n`).join("")}  await system.advance(${JSON.stringify(lastPauseOf(violation, steps))});
});
`;
}

/** Whether `startSystem` checks the violated property too (watched-world.ts). */
function isWatched({ properties }: WorldDefinition, { property }: SimulationViolation): boolean {
  return property === noHandlerThrows || properties.some(({ name, kind }) => name === property && kind === "always");
}

/** Undefined if something in the run has no counterpart in a test. */
function stepsOf({ nodes }: WorldDefinition, { made, schedule }: SimulationViolation): Step[] | undefined {
  const steps: Step[] = [];
  for (const [at, { client, node, service, method, args, atMs }] of made.entries()) {
    const values = args.map(valueInCode);
    if (values.includes(undefined)) return undefined;
    // A client makes its next call when it has an answer, and that comes when the system is idle.
    const isLast = !made.slice(at + 1).some((later) => later.client === client);
    const { app } = nodes.get(node)!;
    const key = app.kinds.keyOf(service);
    const address = `${node}/${askedName(app, service)}` as const;
    const target =
      key === undefined
        ? `(${JSON.stringify(address)})`
        : `("${node}/${key.kind.name}")(${key.params.map(valueInCode).join(", ")})`;
    const ask = `system.client${target}.${method}(${values.join(", ")}).catch(() => {});`;
    steps.push({
      atMs,
      kind: isLast ? "last call" : "call",
      code: `${isLast ? "void" : "await"} ${ask} // ${client}`,
      run(system) {
        const answer = (system.client(address) as Ask)[method]!(...args).then(ignore, ignore);
        return isLast ? undefined : answer;
      },
    });
  }
  const members = membersOf(nodes);
  for (const [at, fault] of schedule.entries()) {
    const own = "node" in fault ? stepsOfFault(fault, members.get(fault.node)!, at + 1) : [];
    if (own === undefined) return undefined;
    steps.push(...own);
  }
  return steps.sort((a, b) => a.atMs - b.atMs);
}

/** Returns no steps for a fault that no service can notice, and undefined for one that a test cannot repeat. */
function stepsOfFault(fault: PlannedFault, member: Member, number: number): Step[] | undefined {
  const { atMs } = fault;
  const { node, app, part } = member;
  const crash = (downMs: Duration): Step[] => {
    const key = part && keyIn(member);
    const code = `system.crash("${node}", { ${key === undefined ? "" : `key: "${key}", `}downMs: ${JSON.stringify(downMs)} });`;
    return [{ atMs, kind: "fault", code, run: (system) => system.crash(node, { key, downMs }) }];
  };
  switch (fault.kind) {
    case "crash":
    case "power loss":
      return crash(Math.max(1, Math.round(fault.downMs)));
    case "departure":
      return crash("365 d");
    case "move": {
      if (!app.hasKeys) return crash(1);
      const key = keyIn(member);
      return [
        {
          atMs,
          kind: "fault",
          code: `await system.move("${node}", "${key}");`,
          run: (system) => system.move(node, key),
        },
      ];
    }
    case "old backup":
    case "lost disk":
      return undefined;
    default:
      return "ageMs" in fault ? stepsOfRestore({ ...fault, node }, number) : [];
  }
}

/** Returns some key that belongs to this part. */
function keyIn({ app, part }: Member): string {
  for (let number = 0; ; number++)
    if (part === undefined || (partOf(`key${number}`, part.count) === part.index && !app.factories.has(`key${number}`)))
      return `key${number}`;
}

function stepsOfRestore({ node, atMs, ageMs }: { node: string; atMs: number; ageMs: number }, number: number): Step[] {
  let backup: ReturnType<SystemUnderTest["backup"]>;
  return [
    {
      atMs,
      kind: "fault",
      code: `const backup${number} = system.backup("${node}");`,
      run: (system) => {
        backup = system.backup(node);
      },
    },
    {
      atMs: atMs + ageMs,
      kind: "fault",
      code: `await system.restore("${node}", backup${number});`,
      run: (system) => system.restore(node, backup),
    },
  ];
}

interface Found {
  readonly seed: number;
  readonly hasFaults: boolean;
  /** Time has to pass between the steps, as it did in the simulation. */
  readonly hasPauses: boolean;
}

function stepsIn({ hasFaults, hasPauses }: Found, steps: readonly Step[]): readonly Step[] {
  const taken = hasFaults ? steps : steps.filter(({ kind }) => kind !== "fault");
  if (hasPauses) return taken;
  // Without pauses, the awaited calls come first, so that the last calls of all clients overlap.
  const awaited = taken.filter(({ kind }) => kind === "call");
  return [...awaited, ...taken.filter((step) => !awaited.includes(step))];
}

/** Finds the simplest variant of the test that fails, and its seed. */
async function findSeed(
  definition: WorldDefinition,
  violation: SimulationViolation,
  steps: readonly Step[],
  maxMs: number,
): Promise<Found | undefined> {
  const until = performance.now() + maxMs;
  const faults = steps.some(({ kind }) => kind === "fault") ? [false, true] : [false];
  for (const hasFaults of faults)
    for (const hasPauses of [false, true])
      for (let seed = 1; seed <= maxSeeds && performance.now() < until; seed++) {
        const way = { seed, hasPauses, hasFaults };
        if (await fails(definition, violation, stepsIn(way, steps), way)) return way;
      }
  return undefined;
}

async function fails(
  definition: WorldDefinition,
  violation: SimulationViolation,
  steps: readonly Step[],
  { seed, hasPauses }: Found,
): Promise<boolean> {
  const system = await systemOf(definition, { seed });
  try {
    for (const [at, step] of steps.entries()) {
      const pauseMs = hasPauses ? pauseOf(steps, at) : 0;
      if (pauseMs > 0) await system.advance(pauseMs);
      await step.run(system);
    }
    await system.advance(lastPauseOf(violation, steps));
    return false;
  } catch (error) {
    return error instanceof RuleBroken && error.property === violation.property;
  } finally {
    await system.stop().catch(ignore);
  }
}

function pauseOf(steps: readonly Step[], at: number): number {
  return at === 0 ? 0 : Math.round(steps[at]!.atMs) - Math.round(steps[at - 1]!.atMs);
}

/** The time from the last step to some time after the violation. */
function lastPauseOf({ atMs }: SimulationViolation, steps: readonly Step[]): `${number} s` {
  return `${Math.ceil(Math.max(0, atMs - (steps.at(-1)?.atMs ?? 0)) / 1_000) + 1} s`;
}

const identifier = /^[A-Za-z_$][\w$]*$/;

/** TypeScript that makes the value again. Undefined for what needs more than one expression without imports, such as a ref or an object of a class. */
export function valueInCode(value: unknown): string | undefined {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "number") return Object.is(value, -0) ? "-0" : String(value);
  if (typeof value !== "object" || value === null)
    return typeof value === "symbol" || typeof value === "function" ? undefined : String(value);
  if (Array.isArray(value)) return joinAll(value, (texts) => `[${texts.join(", ")}]`);
  if (value instanceof Map || value instanceof Set) {
    const kind = value instanceof Map ? "Map" : "Set";
    return joinAll([...value], (texts) => `new ${kind}([${texts.join(", ")}])`);
  }
  if (value instanceof Date) return `new Date(${value.getTime()})`;
  if (Object.getPrototypeOf(value) !== Object.prototype) return temporalInCode(value);
  const entries = Object.entries(value);
  const names = entries.map(([name]) => (identifier.test(name) ? name : JSON.stringify(name)));
  return joinAll(
    entries.map(([, each]) => each),
    (texts) => (texts.length === 0 ? "{}" : `{ ${texts.map((text, at) => `${names[at]}: ${text}`).join(", ")} }`),
  );
}

/** Undefined if one of the values cannot be written. */
function joinAll(values: readonly unknown[], join: (texts: readonly string[]) => string): string | undefined {
  const texts = values.map(valueInCode);
  return texts.includes(undefined) ? undefined : join(texts as string[]);
}
