/** Versions of one program, given as text, and a node on which they follow each other while its keys are all awake or all asleep. */
import assert from "node:assert/strict";
import { MaceKenError } from "#maceken/base/error.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import type { CrashNote } from "#maceken/kernel/contract/crash-note.js";
import { SimulatedCrashNote } from "#maceken/sim/machines/simulated-machine.js";
import type { TurnWatch } from "#maceken/turn/contract/turn-ports.js";
import { parseConsent } from "#maceken/executor/start/repeated-upgrade.js";
import { acceptingLoss } from "../../lib/accepted-loss.ts";
import { programVersion } from "../../lib/program-version.ts";
import { KernelOnFiles, type KernelSetting } from "../../lib/kernel-on-files.ts";

export interface Version {
  /** The members of the class `Order`. `go` is called once for each key under the first version. */
  readonly order?: string;
  /** Other declarations. */
  readonly before?: string;
  readonly version?: number;
  readonly options?: string;
  /** What follows `app(…)`. */
  readonly declares?: string;
  readonly takesBack?: boolean;
  /** The start must be refused, and is then repeated with the `acceptLoss` that the refusal names. */
  readonly acceptsLoss?: boolean;
  readonly repeatUpgrade?: string | undefined;
  /** Changes the compiled code. */
  readonly compiled?: (code: string) => string;
}

export function appOf(given: string | Version): ReturnType<typeof programVersion> {
  const {
    order = "",
    before = "",
    version = 1,
    options = "",
    compiled,
    declares = `.keyed("orders/:id", Order)`,
  } = typeof given === "string" ? { order: given } : given;
  return programVersion(
    `const { app, list, persistent, ref, Service, volatile } = require("maceken"); ${before}
    class Base extends Service {
      static messages = { make: { creates: true }, use: true, show: { readOnly: true } };
      log = [];
      id;
      constructor(id) { super(); this.id = id; }
      make() { return this.go?.(); }
      use() { return this.show(); }
      show() {
        const { turn, ...fields } = this;
        const plain = (_, value) => value instanceof Map || value instanceof Set ? [...value] : value?.cancel ? "timer" : value;
        return JSON.parse(JSON.stringify({ ...fields, hidden: this.hidden?.() }, plain));
      }
    }
    class Order extends Base { ${order} }
    exports.default = app({ version: ${version}, ${options} })${declares};`,
    compiled,
  );
}

export const day = 86_400_000;
export const at = (version: number, order: string, more: Version = {}): Version => ({ version, order, ...more });
export const back = (version: number, order: string): Version => ({ version, order, takesBack: true });
export const losing = (order: string): Version => ({ order, acceptsLoss: true });
export const logsFrom = "upgraded(from) { this.log.push(from); }";

export function orderName(id: string): string {
  return nameOfPath(["orders", id]);
}

export class Killed extends Error {}

export class VersionedNode {
  readonly node: KernelOnFiles;
  sleeps: boolean;
  /** The name of a key whose waking ends the process. */
  poisonKey: string | undefined;
  readonly #setting: KernelSetting & {
    takesBack?: number | undefined;
    acceptLoss?: string | undefined;
    repeatConsentAt?: number | undefined;
    crashNote?: CrashNote;
    readonly watch: TurnWatch;
  };
  readonly #crashNotes = new SimulatedCrashNote();
  #running: string | Version;
  #wakingsToKill = Infinity;

  constructor(first: string | Version, sleeps: boolean, setting: KernelSetting = {}) {
    const watch: TurnWatch = {
      begins: (name, method) => {
        if (method === "waking") this.#wakingsToKill = name === this.poisonKey ? 0 : this.#wakingsToKill - 1;
      },
      ends: () => {
        if (this.#wakingsToKill > 0) return;
        this.#wakingsToKill = Infinity;
        throw new Killed();
      },
    };
    this.sleeps = sleeps;
    this.#setting = { sleepsNow: () => this.sleeps, watch, ...setting };
    this.#running = first;
    this.node = new KernelOnFiles(appOf(first), this.#setting);
  }

  get state(): KernelOnFiles["kernel"]["state"] {
    return this.node.kernel.state;
  }

  call(id: string, method: string, ...args: unknown[]): any {
    return this.node.call(`${orderName(id)}.${method}`, args);
  }

  /** Returns the error that refuses the start. The version before then runs again. */
  deploy(next: string | Version): MaceKenError | undefined {
    this.node.notes.length = 0;
    this.#setting.crashNote = this.#crashNotes.open();
    this.#setting.takesBack = typeof next !== "string" && next.takesBack === true ? this.state.version : undefined;
    this.#setting.repeatConsentAt = typeof next === "string" ? undefined : parseConsent(next.repeatUpgrade);
    const start = (acceptLoss?: string): void => {
      this.#setting.acceptLoss = acceptLoss;
      this.node.restart(appOf(next));
    };
    try {
      if (typeof next !== "string" && next.acceptsLoss === true) acceptingLoss(start);
      else start();
      this.#running = next;
      return undefined;
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      this.node.restart(appOf(this.#running));
      return error;
    }
  }

  /** Starts a version, and ends its process when so many keys have woken. */
  deployAndKill(next: string | Version, wakings: number): void {
    this.#wakingsToKill = wakings;
    assert.throws(() => this.deploy(next), Killed);
    this.#running = next;
  }

  notes(level: string): string[] {
    return this.node.notes.filter((note) => note.level === level).map(({ message }) => message);
  }
}
