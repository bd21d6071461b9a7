/**
 * What the parent of `maceken run --parts --data` does beyond keeping its children: it locks the directory, so that a second parent is
 * refused or takes over (two-parents.ts), and sees to it that all parts have one version of the app.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { MaceKenError } from "../../base/error.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { ControlSocket } from "../../node/operators/control-socket.ts";
import { RenewableLock } from "../../node/process/renewable-lock.ts";
import type { HttpPort } from "../../node/server/node-http.ts";
import {
  claimParts,
  demandOwnFolder,
  partDirectory,
  readParts,
  unclaimParts,
  versionName,
} from "../../node/places/parts-directory.ts";
import type { CommandInput } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import type { RunOrder } from "./part-messages.ts";
import type { PartChildren } from "./part-processes.ts";
import type { SharedPorts } from "./shared-ports.ts";
import { awaitNewParent, FormerParent } from "./two-parents.ts";

/** How long a part waits for a process that is left of an earlier parent, and a new parent for the old one's lock. */
const leftOverSeconds = 30;

export interface ParentParts {
  readonly input: CommandInput;
  readonly children: PartChildren;
  readonly ports: SharedPorts;
  onNote(note: Note): void;
  /** Listens, except at the ports that this process is going to get from the former parent. Returns those. */
  listen(former?: FormerParent["addresses"]): Promise<HttpPort[]>;
  end(code: number): void;
}

export class DirectoryParent {
  readonly #parent: ParentParts;
  readonly #directory: string;
  readonly #lock: RenewableLock;
  readonly #indexes: readonly number[];
  /** Whether the directory had parts before this process began. */
  readonly #isOld: boolean;
  #control: ControlSocket | undefined;
  #hasBegun = false;

  /** Errors: MK_DIRECTORY_UNUSABLE. */
  constructor(directory: string, parent: ParentParts) {
    this.#parent = parent;
    this.#directory = resolve(directory);
    this.#lock = new RenewableLock(this.#directory);
    this.#indexes = Array.from({ length: parent.children.count }, (_, index) => index);
    this.#isOld = readParts(this.#directory) !== undefined;
  }

  /** Resolves when all parts run here. Errors: those of a start. */
  async start(): Promise<void> {
    const { input, children, ports, onNote, listen } = this.#parent;
    const takeBack = input.flags["take-back"] === true;
    const lock = (seconds = input.numbers["wait"] ?? 0): Promise<void> => this.#lock.take(seconds * 1000, onNote);
    const owns = (index: number): Promise<void> => children.until(() => children.stateOf(index) === "owning");
    if (this.#isOld) {
      claimParts(this.#directory, input.values["name"]!, children.count);
      for (const index of this.#indexes) demandOwnFolder(this.#directory, input.values["name"]!, index);
    }
    const takeOver = this.#isOld && input.flags["take-over"] === true && input.flags["without-durability"] !== true;
    const former = takeOver ? await FormerParent.reach(this.#directory, ports) : undefined;
    if (former === undefined && this.#isOld) await lock();
    const inherited = await listen(former?.addresses);
    for (const index of this.#indexes) {
      former?.take(index);
      children.start(index, { takeOver: former !== undefined, takeBack });
      if (index === 0 || former !== undefined) await owns(index);
      if (index > 0) continue;
      this.#hasBegun = true;
      // Part 0 has made the directory, or has found that it is not for this node.
      if (!this.#isOld) await lock();
      await former?.listen(ports, inherited);
      // There is no way back now, so a hand-over that fails is tried again.
      children.isStrict = former === undefined;
    }
    if (former !== undefined) {
      former.done();
      await this.#lock.take(leftOverSeconds * 1000);
    }
    this.#lock.announce();
    await children.until(() => this.#indexes.every((index) => children.stateOf(index) === "owning"));
    await this.#awaitSuccessor();
    this.#keepOneVersion();
  }

  /** What a child gets beside the options of the command. */
  amend(order: RunOrder): RunOrder {
    const { input } = order;
    if (!this.#isOld && !this.#hasBegun) return order;
    const wait = Math.max(input.numbers["wait"] ?? 0, leftOverSeconds);
    const waiting = { ...order, input: { ...input, numbers: { ...input.numbers, wait } } };
    if (this.#hasBegun) return waiting;
    const directories = this.#indexes.map((index) => partDirectory(this.#directory, index));
    const unlessVersion = input.flags["take-over"] === true ? undefined : this.#notedVersion();
    return { ...waiting, trial: { directories, unlessVersion } };
  }

  #notedVersion(): number | undefined {
    try {
      return Number.parseInt(readFileSync(join(this.#directory, versionName), "utf8"), 10);
    } catch {
      return undefined;
    }
  }

  /** A part that starts again loads the files that are there now. If they are of a higher version, the other parts have to follow. */
  #keepOneVersion(): void {
    const { children, onNote } = this.#parent;
    /** By part: the version for which it was started again. */
    const asked = new Map<number, number>();
    const look = (): void => {
      const versions = children.runs.map((run) => (run?.state === "owning" ? run.ready!.version : Number.NaN));
      const highest = Math.max(...versions);
      if (Number.isNaN(highest)) return;
      if (versions.every((version) => version === highest)) this.#noteVersion(highest);
      const index = versions.findIndex((version, each) => version < highest && asked.get(each) !== highest);
      if (index < 0) return;
      asked.set(index, highest);
      onNote({
        level: "warn",
        message: `part ${index} starts again, because another has version ${highest} of the app`,
      });
      void children.restart(index);
    };
    children.onChange(look);
    look();
  }

  #noteVersion(version: number): void {
    try {
      if (this.#notedVersion() !== version) writeFileSync(join(this.#directory, versionName), `${version}\n`);
    } catch {
      // The parts report a disk that fails.
    }
  }

  async #awaitSuccessor(): Promise<void> {
    const { children, ports, onNote, end } = this.#parent;
    const takenOver = async (given: () => Promise<void>): Promise<void> => {
      await this.#release();
      await children.until(() => children.runs.every((run) => run === undefined));
      await given();
      onNote({ level: "info", message: "another process has taken over the node" });
      end(exitCode.ok);
    };
    try {
      this.#control = await awaitNewParent(this.#directory, {
        children,
        ports,
        takenOver: (given) => void takenOver(given),
        leftAlone() {
          onNote({ level: "warn", message: "the process that was taking over has ended: this one goes on" });
          for (let index = 0; index < children.count; index++) children.start(index);
        },
      });
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      const { code, message, remedy } = error;
      onNote({ level: "warn", code, message: `--take-over cannot reach this node: ${message}`, fields: { remedy } });
    }
  }

  async #release(): Promise<void> {
    const control = this.#control;
    this.#control = undefined;
    await control?.close();
    await this.#lock.release();
  }

  /** Call it when all children have ended. `isRefused`: one of them has refused its start. */
  async close(isRefused: boolean): Promise<void> {
    await this.#release();
    // Otherwise the next start could not choose another number of parts.
    if (isRefused && !this.#isOld && !this.#hasBegun) await unclaimParts(this.#directory);
  }
}
