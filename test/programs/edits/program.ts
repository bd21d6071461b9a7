/** A drawn history of deployments that edit lists, their helpers and `upgraded`, with writes, reads and kills during each pass. */
import { Random } from "../../lib/random.ts";
import { shorter } from "../shrink.ts";

/**
 * What a step of `upgraded` does to the keys whose number is a multiple of `every`. "named" changes a listed field in its own code, and
 * "hidden" through a helper. "shared" changes a listed object through another field.
 */
const upgrades = ["unlisted", "named", "hidden", "shared", "timer", "message", "reads", "ends"] as const;

export interface Step {
  readonly does: (typeof upgrades)[number];
  readonly every: number;
}

export interface Edition {
  /** The keys that a helper in another module puts into the group 3, and that a constant puts first. */
  readonly helper: number;
  readonly constant: number;
  /** The keys whose row is changed by a method that its list calls without naming it, and by the data of a package. */
  readonly method: number;
  readonly data: number;
  /** These are written into the functions of the lists. */
  readonly row: number;
  readonly order: number;
  readonly group: number;
  /** The first leads to version 2. */
  readonly steps: readonly Step[];
}

export type Edit = Partial<Omit<Edition, "steps">> & { readonly step?: Step };

export type Event =
  | { readonly op: "deploy"; readonly edit: Edit }
  | { readonly op: "set"; readonly key: number; readonly value: number; readonly isDirect: boolean }
  | { readonly op: "erase" | "peek"; readonly key: number }
  | { readonly op: "read" | "decide"; readonly key: number }
  | { readonly op: "run"; readonly steps: number }
  | { readonly op: "kill"; readonly part: number; readonly losesPower: boolean }
  | { readonly op: "sleep" | "audit" };

export interface Program {
  readonly seed: number;
  readonly staleReads: boolean;
  readonly parts: number;
  readonly keys: number;
  readonly batchSize: number;
  readonly history: readonly Event[];
}

export const firstEdition: Edition = {
  helper: -1,
  constant: -1,
  method: -1,
  data: -1,
  row: 0,
  order: 1,
  group: 0,
  steps: [],
};

export function edited(edition: Edition, { step, ...values }: Edit): Edition {
  return { ...edition, ...values, steps: step === undefined ? edition.steps : [...edition.steps, step] };
}

export const owners = ["a", "b", "c"];
export const ownerOf = (key: number): string => owners[key % owners.length]!;

export function drawProgram(seed: number): Program {
  const random = new Random(seed);
  const keys = 20 + random.below(25);
  const parts = random.chance(30) ? 2 : 1;
  const key = (): number => random.below(keys + 3);
  const editOfCode = (): Edit => ({
    ...(random.chance(20) && { method: key() }),
    ...(random.chance(30) && { helper: key() }),
    ...(random.chance(20) && { constant: key() }),
    ...(random.chance(15) && { row: random.below(9) }),
    ...(random.chance(15) && { order: random.from([1, -1, 2]) }),
    ...(random.chance(10) && { group: random.below(3) }),
    ...(random.chance(60) && { step: { does: random.from(upgrades), every: random.from([1, 2, 17, 19]) } }),
  });
  const edit = (): Edit => (random.chance(15) ? { data: key() } : editOfCode());
  const meanwhile = (): Event =>
    random.from<Event>([
      { op: "set", key: key(), value: random.below(50), isDirect: random.chance(50) },
      { op: random.from(["erase", "peek", "peek"] as const), key: key() },
      { op: random.from(["read", "decide"] as const), key: key() },
      { op: "run", steps: random.below(60) },
      { op: "kill", part: random.below(parts), losesPower: random.chance(50) },
      { op: "sleep" },
    ]);
  const history: Event[] = [];
  for (let left = 4; left > 0; left--) {
    if (random.chance(70)) history.push({ op: "sleep" });
    history.push({ op: "deploy", edit: edit() }, ...Array.from({ length: random.below(8) }, meanwhile));
    if (random.chance(50)) history.push({ op: "audit" });
  }
  return { seed, parts, keys, batchSize: random.from([2, 3, 7]), history, staleReads: random.chance(40) };
}

export function* simplerPrograms(program: Program): Iterable<Program> {
  for (const history of shorter(program.history)) yield { ...program, history };
  if (program.staleReads) yield { ...program, staleReads: false };
  if (program.parts > 1) yield { ...program, parts: 1 };
}
