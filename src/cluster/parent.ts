/**
 * `maceken run --parts` and `--spare`: the process that the operator starts. It runs no node and loads no app. It has the ports
 * (parts/shared-ports.ts), keeps a child for each part (parts/part-processes.ts), and reports for all of them: one ready line, one
 * error, one exit code.
 */
import type { HttpAddresses, HttpPort } from "../node/server/node-http.ts";
import { isLoopback } from "../base/loopback.ts";
import { listenAsParent, notedParent } from "../log/disk/parent-file-node.ts";
import { parseHostPort, showHostPort } from "../transport/addresses.ts";
import type { HostPort } from "../transport/transport.ts";
import type { DirectoryParent } from "./directory/directory-parent.ts";
import type { OwnMachine } from "./machines/machines.ts";
import type { Launch, RunOptions } from "./parts/launch.ts";
import { tryApp } from "./parts/part-child.ts";
import type { ReadyPart } from "./parts/part-messages.ts";
import { PartProcesses, type PartsHost } from "./parts/part-processes.ts";
import type { PartFailure } from "./parts/part-slot.ts";
import { SharedPorts } from "./parts/shared-ports.ts";
import { refusedAddressNote } from "../transport/listen.ts";

export interface ReadyParent extends Omit<ReadyPart, "key" | "effectGraceMs"> {
  /** The node's key; null if part 0 is on another machine. */
  readonly key: string | null;
  /** The process of each part; null if another machine has the part. Undefined for a node in one piece. */
  readonly pids: readonly (number | null)[] | undefined;
}

export interface ParentOptions extends Pick<PartsHost, "count" | "blames" | "onNote"> {
  readonly launch: Launch;
  /** Resolves when the node is to stop, with a reason if there is one to print. */
  readonly stopping: Promise<string | undefined>;
  /** If this promise is given, a deployment pauses no part before it resolves. */
  readonly held: Promise<unknown> | undefined;
  /** Calls `endWait` if the operator asks again for the stop before `wait` has resolved. */
  hurriedBySignal(wait: Promise<unknown>, endWait: () => void): Promise<void>;
  onReady(node: ReadyParent): void;
  onDrained(hasJobs: boolean): void;
}

const optionOfPort = { services: "http", operators: "admin" } as const;
const httpPorts = ["services", "operators"] as const;

export class Parent {
  readonly #options: ParentOptions;
  readonly #runOptions: RunOptions;
  readonly #ports: SharedPorts;
  /** The processes of each version that this parent runs, the newest last. */
  readonly #generations: PartProcesses[] = [];
  /** The processes of the version with which this parent was started. */
  readonly #processes: PartProcesses;
  /** The exit code. Only the first code or error counts. */
  readonly #exit = Promise.withResolvers<number>();
  #isRefused = false;
  #isHeld: boolean;
  /** What the first process of a node in one piece has reported. Later processes take the same ports. */
  #whole: ReadyPart | undefined;
  /** The name by which the data directory refers to this process. */
  #name: string | undefined;
  #directory: DirectoryParent | undefined;
  #placed: Promise<OwnMachine> | undefined;

  constructor(options: ParentOptions) {
    this.#options = options;
    this.#runOptions = options.launch.options;
    this.#ports = new SharedPorts(this.#runOptions.name, this.#generations);
    this.#processes = this.#addGeneration(options.launch);
    this.#isHeld = options.held !== undefined;
    void options.held?.then(() => {
      this.#isHeld = false;
      this.#processes.changed();
    });
  }

  /** Resolves with the exit code when all children have ended. Errors: those of a start of any part. */
  async run(): Promise<number> {
    const { stopping, onNote } = this.#options;
    const { log } = this.#runOptions;
    void stopping.then((why) => {
      if (why !== undefined) onNote({ level: "warn", message: why });
      this.#exit.resolve(0);
    });
    (log === undefined ? this.#runHere() : this.#runAmongMachines(log)).catch(this.#exit.reject);
    try {
      return await this.#exit.promise;
    } finally {
      await this.#stop();
    }
  }

  #addGeneration(launch: Launch): PartProcesses {
    const { count, blames, onNote } = this.#options;
    const processes = new PartProcesses(launch, {
      count,
      addresses: this.#ports.addresses,
      childOptions: () => this.#childOptions(),
      parentName: () => this.#name,
      isReplaced: () => this.#whole !== undefined && (notedParent(this.#runOptions.data!) ?? this.#name) !== this.#name,
      blames,
      onNote,
      returned: (port, handle) => this.#ports.accept(port, handle),
      failed: (failure) => this.#failed(failure),
    });
    this.#generations.push(processes);
    processes.onChange(() => this.#ports.distribute());
    return processes;
  }

  async #removeGeneration(processes: PartProcesses): Promise<void> {
    await processes.stopAll();
    const at = this.#generations.indexOf(processes);
    if (at >= 0) this.#generations.splice(at, 1);
  }

  async #runHere(): Promise<void> {
    const processes = this.#processes;
    this.#name = await listenAsParent();
    await (processes.count === 1 ? this.#startWhole() : this.#startParts());
    this.#ready();
    if (this.#runOptions.drainFrames !== true) return;
    await processes.until(() => processes.slots.every(({ run }) => run?.isDrained === true));
    this.#options.onDrained(processes.slots.some(({ run }) => run?.hasJobs === true));
    this.#exit.resolve(0);
  }

  /**
   * A node in one piece holds its lock and its ports itself, so that it can take over from any other process, and hand
   * over to one.
   */
  async #startWhole(): Promise<void> {
    const processes = this.#processes;
    const slot = processes.slots[0]!;
    slot.start({ takeOver: this.#runOptions.takeOver, takeBack: this.#runOptions.takeBack });
    await processes.until(() => slot.state === "owning");
    this.#whole = slot.run?.ready;
    void processes.until(() => slot.state === "none" && !processes.isLeaving).then(() => this.#takenOver());
  }

  async #startParts(): Promise<void> {
    const { DirectoryParent } = await import("./directory/directory-parent.ts");
    this.#directory = new DirectoryParent(this.#runOptions, {
      generations: this.#generations,
      ports: this.#ports,
      isHeld: () => this.#isHeld,
      addGeneration: (launch) => this.#addGeneration({ ...launch, json: this.#options.launch.json }),
      removeGeneration: (processes) => this.#removeGeneration(processes),
      onNote: this.#options.onNote,
      listen: (former) => this.#listen(former),
      takenOver: () => this.#takenOver(),
      failed: this.#exit.reject,
    });
    await this.#directory.start();
  }

  #takenOver(): void {
    this.#options.onNote({ level: "info", message: "another process has taken over the node" });
    this.#exit.resolve(0);
  }

  async #runAmongMachines(url: string): Promise<void> {
    const processes = this.#processes;
    const { launch, stopping, onNote } = this.#options;
    const ending = new AbortController();
    void stopping.then(() => ending.abort());
    const { version } = await tryApp(launch);
    processes.keepVersion(version);
    await this.#listen();
    const { placeParts } = await import("./machines/machines.ts");
    this.#placed = placeParts({
      url,
      name: this.#runOptions.name,
      version,
      takeBackFrom: this.#runOptions.takeBackFrom,
      signal: ending.signal,
      tryOn: async (directory) => (await tryApp(processes.launched, directory)).fromVersion,
      isHeld: () => this.#isHeld,
      onOwners: (names) => {
        this.#ports.otherOwners = names;
      },
      onNote,
      processes,
    });
    await this.#placed;
    this.#ports.isEarly = false;
    const has = (state: "starting" | "following" | "owning"): boolean => processes.having(state).length > 0;
    await processes.until(() => has("owning") || has("following"));
    processes.mayGiveUp = false;
    await processes.until(() => has("owning") && !has("starting"));
    this.#ready();
  }

  #wanted(port: HttpPort): HostPort | undefined {
    const option = optionOfPort[port];
    const text = this.#runOptions[option];
    return text === undefined ? undefined : parseHostPort(text, `--${option}`);
  }

  /**
   * Opens the ports. `former` has the addresses of the parent from which this one takes over. Returns the ports that
   * are inherited from that parent.
   */
  async #listen(former: HttpAddresses = {}): Promise<HttpPort[]> {
    const inherited: HttpPort[] = [];
    for (const port of httpPorts) {
      const at = this.#wanted(port);
      const has = former[port];
      if (at === undefined) continue;
      if (has !== undefined && (at.port === 0 || at.port === has.port)) {
        this.#ports.addresses[port] = has;
        inherited.push(port);
        continue;
      }
      for (const error of await this.#ports.listen(port, at)) this.#options.onNote(refusedAddressNote(error));
    }
    return inherited;
  }

  #childOptions(): Partial<RunOptions> {
    const taken = this.#whole?.address;
    // The host decides who needs a login. It stays as it was given, unless an inherited port is open to more machines.
    const addressOf = (port: HttpPort): string | undefined => {
      const at = this.#wanted(port);
      const bound = this.#ports.addresses[port] ?? taken?.[optionOfPort[port]];
      if (at !== undefined && bound !== undefined && isLoopback(at.host) && !isLoopback(bound.host))
        return showHostPort(bound);
      return at && showHostPort({ ...at, port: (bound ?? at).port });
    };
    const listen = this.#runOptions.listen === undefined ? undefined : taken?.listen;
    return {
      http: addressOf("services"),
      admin: addressOf("operators"),
      drainFrames: this.#runOptions.drainFrames,
      ...(listen && { listen: showHostPort(listen) }),
      ...(this.#directory && { waitForDirectoryMs: this.#directory.childWaitMs }),
    };
  }

  #ready(): void {
    const owners = this.#processes.slots.map(({ run }) => (run?.state === "owning" ? run : undefined));
    const first = owners[0]?.ready;
    const { services: http = first?.address.http, operators: admin = first?.address.admin } = this.#ports.addresses;
    // Without --listen the address is only for the other parts, and changes with each start.
    const listen = this.#runOptions.listen === undefined ? undefined : first?.address.listen;
    this.#processes.mayGiveUp = false;
    this.#ports.isEarly = false;
    this.#options.onReady({
      key: first?.key ?? null,
      turn: owners.reduce((sum, run) => sum + (run?.ready?.turn ?? 0), 0),
      isNew: first?.isNew === true,
      address: { ...(listen && { listen }), ...(http && { http }), ...(admin && { admin }) },
      pids: owners.length > 1 ? owners.map((run) => run?.child.pid ?? null) : undefined,
      description: first?.description,
    });
  }

  #failed({ code, error, message }: PartFailure): void {
    if (message !== undefined) this.#options.onNote({ level: "error", message });
    this.#isRefused = error !== undefined;
    if (error === undefined) this.#exit.resolve(code);
    else this.#exit.reject(error);
  }

  async #stop(): Promise<void> {
    const generations = [...this.#generations];
    // Other machines take the parts while this one still answers.
    for (const processes of generations) processes.isLeaving = true;
    const placed = await this.#placed?.catch(() => undefined);
    const settle = async (): Promise<void> => {
      await placed?.handOver();
      await Promise.all(generations.map((processes) => processes.settleEffects()));
    };
    const graceful = generations.filter((processes) => processes.effectGraceMs > 0);
    if (graceful.length === 0) await settle();
    else await this.#options.hurriedBySignal(settle(), () => graceful.forEach((processes) => processes.hurry()));
    this.#ports.close();
    await Promise.all(generations.map((processes) => processes.closeHttp()));
    await Promise.all(generations.map((processes) => processes.stopAll()));
    await placed?.close();
    await this.#directory?.close(this.#isRefused);
  }
}
