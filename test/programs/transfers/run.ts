/** Compiles a program and runs its call on a simulated node. A call that is held is then repaired and retried. */
import { compileModule } from "#maceken/compile/module/compile-module.js";
import { forgetPackage } from "../../lib/forget-package.ts";
import { app, direct, effect, Rejection, Service } from "#maceken/index.js";
import type { SimulatedMachine } from "#maceken/sim/machines/simulated-machine.js";
import { wholeLetters } from "#maceken/sim/world/whole-state.js";
import { systemOf } from "#maceken/testing/system-under-test.js";
import type { Violation } from "../judge.ts";
import { judge, type Observation } from "./judge.ts";
import { type Program, sourceOf } from "./program.ts";

const packageName = "generated-transfers";

export class Account extends Service {
  static readonly messages: any = { add: { creates: true } };
  cents = 0;

  constructor(_till: string, _id: string) {
    super();
  }
  add(cents: number): number {
    return (this.cents += cents);
  }
}

function compileTill(program: Program, check: () => void): typeof Account {
  const code = `module.exports = (Service, Account, direct, check) => { "use strict"; ${sourceOf(program)} return Till; };`;
  const compiled = compileModule({
    code,
    filename: "program.cts",
    format: "commonjs",
    classPath: `${packageName}/text`,
  });
  const module = {} as { exports(...given: unknown[]): typeof Account };
  new Function("module", compiled.code)(module);
  return module.exports(Service, Account, direct, check);
}

export async function runProgram(
  program: Program,
): Promise<{ violations: Violation[]; ending: Observation["ending"] }> {
  let { error } = program;
  const Till = compileTill(program, () => {
    if (error !== "none") throw error === "bug" ? new TypeError("a bug") : new Rejection("refused");
  });
  const performed = new Map<string, readonly [name: string, receipt: string]>();
  const names = ["charge", "refund", "report"];
  const built: any = app({ version: 1, parts: false, failure: program.failure });
  const shop = built
    .keyed("tills/:id", Till)
    .keyed("tills/:id/accounts/:name", Account)
    .outside(Object.fromEntries(names.map((name) => [name, effect(async () => {})])));
  let isBusy = program.crashes;
  const charge = async (): Promise<string> => {
    if (!isBusy) return "r1";
    isBusy = false;
    throw Object.assign(new Error("the provider is busy"), { retryAfterMs: 1_000 });
  };
  const effects = { shop: { charge, refund: async () => {}, report: async () => {} } };
  let machine!: SimulatedMachine;
  const system: any = await systemOf({ shop }, { seed: program.seed, effects }, ({ listener, runEffect }) => ({
    listener: (given) => listener((machine = given)),
    runEffect: (process, request) => {
      performed.set(request.key, [request.name, request.args[0] as string]);
      runEffect(process, request);
    },
  }));
  const till = system.client("shop/tills")("t");
  const heldLetters = () => [...wholeLetters(machine.kernel!.view.state)].filter(([, { input }]) => "promise" in input);
  const ask = (): Promise<Observation["ending"]> =>
    system
      .client("shop/tills", { idempotencyKey: "1" })("t")
      .run()
      .then(
        () => "returned",
        () => "failed",
      );
  const observe = async (): Promise<Observation> => {
    await system.advance("10 min");
    const receiptsOf = (name: string) => [...performed.values()].flatMap((each) => (each[0] === name ? [each[1]] : []));
    return {
      ending: heldLetters().length > 0 ? "held" : await ask(),
      balances: await till.balances(),
      refunds: receiptsOf("refund"),
      charges: receiptsOf("charge").length,
      reports: receiptsOf("report").length,
    };
  };
  try {
    await till.open();
    void ask();
    for (let crash = 0; crash < 2 && program.crashes; crash++) {
      await system.advance(crash === 0 ? 100 : 1_000);
      system.crash("shop", { downMs: 10 });
    }
    const first = await observe();
    const violations = judge(program, first, false);
    if (first.ending !== "held") return { violations, ending: first.ending };
    error = "none";
    const { scheduler, driver } = machine.process!;
    for (const [id] of heldLetters())
      scheduler.nextRound(() => driver!.operate({ kind: "retryDeadLetter", id }, () => {}));
    return { violations: [...violations, ...judge(program, await observe(), true)], ending: "held" };
  } finally {
    // `stop` rejects with the failures that the judge has already seen.
    await system.stop().catch(() => {});
    forgetPackage(packageName);
  }
}
