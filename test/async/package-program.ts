/**
 * Random handlers that call what the package offers, with awaits in the arguments. Each must give the same answer, through
 * restarts and without a warning, as the same handler with plain values in place of these awaits.
 */
import { isDeepStrictEqual } from "node:util";
import { Random } from "../lib/random.ts";
import type { Difference } from "./compare-program.ts";
import { runHandler } from "./ordinary/harness.ts";

/** `T.` stands for a way to reach `this.turn`, `<…>` for an argument that may be awaited, and `V` for any value. */
const expressions: readonly string[] = [
  'await T.outside(<"echo">, V, V)',
  'await T.outside({ effect: <"echo">, idempotencyKey: <"key"> }, ...<[1]>, V)',
  'await T.sleep(<"1 s">)',
  'await T.within(<"1 h">, this.later(V))',
  "await T.send(this.echo, V)",
  "await T.send(() => this.echo(7))",
  "T.choose([V])",
  "(T.schedule(this.note, <10>, V, V), 0)",
  "(T.schedule(this.note.bind(this), <10>, V), 0)",
  "(T.schedule(() => this.note(1), <10>), 0)",
  '(T.every(this.note, { periodMs: <"1 d">, name: <"daily"> }, V).cancel(), 0)',
  '(T.every(this.note, { cron: cron(<"0 0 1 1 *">) }).cancel(), 0)',
  '(T.when(ref(<"a/shop">).echo(V), this.note, V), 0)',
  '(T.when(T.outside("echo", V), (outcome, more) => this.note(outcome, more), V), 0)',
  '(this.turn.log.info(<"text">, { value: V }), 0)',
  '(log.warn(<"text">, { value: V }), 0)',
  "(T.event().resolve(V), 0)",
  '(T.cancel(Promise.resolve(1), <"why">), 0)',
  "[this.turn.self.service, turn.sender.kind, V]",
  'await ref(<"a/shop">).echo(V)',
  'await finalCall(ref("a/shop").echo(V))',
  '[nodeOf(ref(<"a/shop">)), serviceOf(ref(<"a/shop">))]',
  'partOf(<"key">, <4>)',
  'duration(<"3 s">)',
  'isRejection(new Rejection(<"no">, { code: <"NO">, value: V }), <"NO">)',
  '[new MaceKenError(<"MK_USAGE">, <"text">), V][0].code',
  "await Promise.all([this.later(V), V, T.sleep(<1>)])",
  "await Promise.race([this.later(V)])",
  "await helper(this.turn, V, V)",
];

const functions = "outside sleep within send choose schedule every when event cancel".split(" ");

/** Returns the body with and without the awaits in arguments. */
function bodiesOf(seed: number): [withAwaits: string, plain: string] {
  const random = new Random(seed);
  const expression = (depth: number): string =>
    random
      .from(expressions)
      .replace(/\bT\./g, () => random.from(["this.turn.", "this.turn.", "turn.", "t.", ""]))
      .replace(/\bV\b/g, () =>
        depth > 0 && random.chance(40) ? `(${expression(depth - 1)})` : `<${random.below(9)}>`,
      );
  const results = Array.from({ length: 3 }, () => `results.push(${expression(2)});`);
  const body = `const { turn } = this, t = this.turn, { log, ${functions.join(", ")} } = this.turn, results = [];
${results.join("\n")}
await this.later();
return [results, this.seen.map((each) => JSON.stringify(each)).sort()];`;
  const argument = /<([^<>]*)>/g;
  return [
    body.replace(argument, (_, value) => (random.chance(60) ? `await this.later(${value})` : value)),
    body.replace(argument, "$1"),
  ];
}

const top = 'const helper = durable(async (turn, ...all) => await turn.outside("echo", ...all, await turn.sleep(1)));';

export async function comparePackageProgram(seed: number): Promise<Difference | undefined> {
  const [withAwaits, plain] = bodiesOf(seed);
  const expected = await runHandler({ top, body: plain }, false);
  const found = await runHandler({ top, body: withAwaits }, true);
  const hasWorked = Array.isArray(expected.answer) && expected.warnings.length === 0;
  if (hasWorked && isDeepStrictEqual(found, expected)) return undefined;
  const kind = `with the package: ${String(Array.isArray(found.answer) ? "another answer" : found.answer).slice(0, 60)}`;
  return { kind, details: `${withAwaits}\n plain   ${JSON.stringify(expected)}\n awaited ${JSON.stringify(found)}` };
}
