/**
 * Tells the operator when machines come and go, and when parts cannot run. A *view* is one reading of the states that
 * all machines have published. This file makes no decisions.
 */
import { nameOfProcess } from "../../database/claim.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { MachineState } from "../../node/discovery/machines-table.ts";
import type { Steps, MachinesView } from "../rules/stepper.ts";

export class MachineNotes {
  readonly #name: string;
  readonly #onNote: (note: Note) => void;
  /** The other machines in the last view; undefined before the first view. */
  #others: readonly MachineState[] | undefined;
  /** The parts that no machine can run, as they were last reported. */
  #stranded = "";

  constructor(name: string, onNote: (note: Note) => void) {
    this.#name = name;
    this.#onNote = onNote;
  }

  note(view: MachinesView, steps: Steps): void {
    this.#noteMachines(view, steps);
    for (const { index, target } of steps.give)
      this.#info(`part ${index} of ${this.#name} moves to ${nameOfProcess(target!.id)}`);
    if (!view.own.isLeaving) this.#noteStranded(view, steps);
  }

  #noteMachines({ own, machines: rows }: MachinesView, { machines }: Steps): void {
    const others = machines.filter((each) => each !== own);
    const before = this.#others;
    this.#others = others;
    const named = ({ id, version }: MachineState): string =>
      `${nameOfProcess(id)}${version === own.version ? "" : ` (version ${version})`}`;
    if (before === undefined) {
      if (others.length > 0) this.#info(`this machine joins ${this.#name}, with ${others.map(named).join(", ")}`);
      return;
    }
    for (const machine of others)
      if (!before.some(({ id }) => id === machine.id))
        this.#info(`a machine has joined ${this.#name}: ${named(machine)}`);
    for (const machine of before) {
      if (others.some(({ id }) => id === machine.id)) continue;
      // A machine removes its row when it leaves. It may do all of that between two views, especially after an outage
      // of the database.
      if (!rows.some(({ id }) => id === machine.id)) this.#info(`a machine has left ${this.#name}: ${named(machine)}`);
      else this.#onNote({ level: "warn", message: `a machine of ${this.#name} is lost: ${named(machine)}` });
    }
  }

  #noteStranded({ own }: MachinesView, { parts }: Steps): void {
    const stranded = parts.filter(({ owner, target }) => owner === undefined && target === undefined);
    const list = stranded.map(({ index }) => index).join(", ");
    if (list === this.#stranded) return;
    this.#stranded = list;
    if (list === "") return;
    const version = Math.max(...stranded.map((part) => part.version!));
    const which = stranded.length === 1 ? `part ${list}` : `parts ${list}`;
    this.#onNote({
      level: "error",
      code: "MK_VERSION_LOWER",
      message: `${which} of ${this.#name} cannot run: the data have version ${version} of the app, and no machine has it any more`,
      fields: {
        remedy: `Start version ${version} on any machine, and the deployment goes on. To go back, start version ${own.version} with --take-back-from ${version}.`,
      },
    });
  }

  #info(message: string): void {
    this.#onNote({ level: "info", message });
  }
}
