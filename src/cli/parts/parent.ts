/**
 * `maceken run --parts` and `--spare`: the process that the operator starts. It runs no node, and loads the app only with --log. It has the ports
 * (shared-ports.ts), keeps a child for each part (part-processes.ts), and speaks for all of them: one ready line, one error, one exit code.
 */
import { demandPartCount } from "../../base/part.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { HttpAddresses, HttpPort } from "../../node/server/node-http.ts";
import { notesToStderr } from "../../observe/words/notes.ts";
import { parseHostPort, showHostPort } from "../../transport/addresses.ts";
import type { HostPort } from "../../transport/transport.ts";
import type { CommandInput } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { printError } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { printDrained, printReady } from "../command/ready-line.ts";
import type { DirectoryParent } from "./directory-parent.ts";
import type { Placing } from "./machines.ts";
import { type ChildEnd, tryApp } from "./part-child.ts";
import { errorOfRefusal, type ReadyPart, type RunOrder } from "./part-messages.ts";
import { type HowToStart, PartChildren } from "./part-processes.ts";
import { SharedPorts } from "./shared-ports.ts";
import { Spare } from "./spare.ts";

export interface ParentOptions {
  /** Of `maceken run`, checked as for a node in one piece. */
  readonly input: CommandInput;
  /** The module of a child. */
  readonly entry: URL;
  /** `HOST:PORT`. */
  readonly http: string | undefined;
  readonly admin: string | undefined;
  /** More options of each part. JSON can represent them. */
  readonly hidden: object;
  readonly stopping: Promise<string | undefined>;
  /** Gets what part 0 says of itself to `maceken dev`. */
  onReady(description: object): void;
}

const optionOfPort = { services: "http", operators: "admin" } as const;
const httpPorts = ["services", "operators"] as const;

/** Resolves with the exit code when all children have ended. Errors: those of a start. */
export function runParts(options: ParentOptions): Promise<number> {
  demandOptions(options.input);
  return new Parent(options).run();
}

function demandOptions({ values, numbers, flags }: CommandInput): void {
  const refuse = (message: string): never => {
    throw usage({ name: "run" }, message);
  };
  demandPartCount(numbers["parts"] ?? 1, "--parts");
  if (flags["spare"] === true && values["log"] !== undefined)
    refuse("--spare cannot be combined with --log: run the same command again, which is then a standby");
  if (flags["standby-reads"] === true && (numbers["parts"] ?? 1) > 1)
    refuse("--standby-reads cannot be combined with --parts: a standby has only the keys of its own part");
  if (values["log"] === undefined) return;
  if (flags["drain-calls"] === true)
    refuse("--drain-calls cannot be combined with --parts and --log: one machine cannot tell when all parts are done");
  if (numbers["wait"] !== undefined)
    refuse("--wait cannot be combined with --parts and --log: a machine follows parts for as long as it runs");
}

class Parent {
  readonly #options: ParentOptions;
  readonly #input: CommandInput;
  readonly #name: string;
  readonly #json: boolean;
  readonly #onNote: (note: Note) => void;
  readonly #children: PartChildren;
  readonly #ports: SharedPorts;
  /** Ends the node with this exit code. Only the first call counts. */
  #end: (code: number) => void = () => {};
  #isRefused = false;
  #isStopping = false;
  /** The first process of a node in one piece. Later ones take the same ports. */
  #whole: ReadyPart | undefined;
  #here: DirectoryParent | undefined;
  #placed: Promise<Placing> | undefined;

  constructor(options: ParentOptions) {
    const { input, entry } = options;
    this.#options = options;
    this.#input = input;
    this.#name = input.values["name"]!;
    this.#json = input.flags["json"] === true;
    this.#onNote = notesToStderr(this.#json);
    this.#children = new PartChildren({
      count: input.numbers["parts"] ?? 1,
      entry,
      spare: input.flags["spare"] === true ? new Spare(entry, input, this.#onNote) : undefined,
      orderOf: (index, how) => this.#orderOf(index, how),
      onNote: this.#onNote,
      returned: (port, handle) => this.#ports.accept(port, handle),
      failed: (index, end) => this.#failed(index, end),
    });
    this.#ports = new SharedPorts(this.#name, this.#children);
  }

  async run(): Promise<number> {
    const { data, log } = this.#input.values;
    // Between two children, nothing else may keep the process alive.
    setInterval(() => {}, 2 ** 30);
    try {
      return await new Promise<number>((resolve, reject) => {
        this.#end = resolve;
        void this.#options.stopping.then((why) => {
          if (why !== undefined) this.#onNote({ level: "warn", message: why });
          resolve(exitCode.ok);
        });
        (log === undefined ? this.#runHere(data!) : this.#runAmongMachines(log)).catch(reject);
      });
    } finally {
      await this.#stop();
    }
  }

  async #runHere(directory: string): Promise<void> {
    const children = this.#children;
    await (children.count === 1 ? this.#startWhole() : this.#startParts(directory));
    this.#ready();
    if (this.#input.flags["drain-calls"] !== true) return;
    await children.until(() => children.runs.every((run) => run?.isDrained === true));
    printDrained(this.#json);
    this.#end(exitCode.ok);
  }

  /** A node in one piece has its lock and its ports itself, so that it takes over from any other process, and is taken over. */
  async #startWhole(): Promise<void> {
    const children = this.#children;
    const { flags } = this.#input;
    children.start(0, { takeOver: flags["take-over"] === true, takeBack: flags["take-back"] === true });
    await children.until(() => children.stateOf(0) === "owning");
    this.#whole = children.runs[0]!.ready;
    void children
      .until(() => children.stateOf(0) === "none")
      .then(() => {
        if (this.#isStopping) return;
        this.#onNote({ level: "info", message: "another process has taken over the node" });
        this.#end(exitCode.ok);
      });
  }

  async #startParts(directory: string): Promise<void> {
    const children = this.#children;
    const { DirectoryParent } = await import("./directory-parent.ts");
    this.#here = new DirectoryParent(directory, {
      input: this.#input,
      children,
      ports: this.#ports,
      onNote: this.#onNote,
      listen: (former) => this.#listen(former),
      end: (code) => this.#end(code),
    });
    await this.#here.start();
  }

  async #runAmongMachines(url: string): Promise<void> {
    const children = this.#children;
    const { entry, input, stopping } = this.#options;
    const ending = new AbortController();
    void stopping.then(() => ending.abort());
    const { version } = await tryApp(entry, { input, directories: [] });
    await this.#listen();
    const { placeParts } = await import("./machines.ts");
    this.#placed = placeParts({
      url,
      name: this.#name,
      version,
      takeBack: input.flags["take-back"] === true,
      signal: ending.signal,
      tryOn: async (directory) => (await tryApp(entry, { input, directories: [directory] })).fromVersions[0],
      onNote: this.#onNote,
      processes: children,
    });
    await this.#placed;
    this.#ports.isEarly = false;
    const has = (state: string): boolean => children.runs.some((_, index) => children.stateOf(index) === state);
    await children.until(() => has("owning") || has("following"));
    children.isStrict = false;
    await children.until(() => has("owning") && !has("starting"));
    this.#ready();
  }

  #wanted(port: HttpPort): HostPort | undefined {
    const option = optionOfPort[port];
    const text = this.#options[option];
    return text === undefined ? undefined : parseHostPort(text, `--${option}`);
  }

  /** `former`: where the parent listens from which this one takes over. Returns the ports that this one is going to get from it. */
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
      for (const { code, message } of await this.#ports.listen(port, at))
        this.#onNote({
          level: "warn",
          code,
          message: `${message}: whoever chooses this address of the name does not reach this node`,
        });
    }
    return inherited;
  }

  #orderOf(index: number, { takeOver = false, takeBack = false }: HowToStart): RunOrder {
    const { addresses } = this.#ports;
    const values = { ...this.#input.values };
    const taken = this.#whole?.address;
    // The host stays as it was given, because it decides who may use the dashboard.
    for (const port of httpPorts) {
      const at = this.#wanted(port);
      if (at !== undefined)
        values[optionOfPort[port]] = showHostPort({
          ...at,
          port: (addresses[port] ?? taken?.[optionOfPort[port]] ?? at).port,
        });
    }
    if (values["listen"] !== undefined && taken?.listen !== undefined) values["listen"] = showHostPort(taken.listen);
    const input = {
      ...this.#input,
      values,
      flags: { ...this.#input.flags, "take-over": takeOver, "take-back": takeBack },
    };
    const { hidden } = this.#options;
    const order: RunOrder = { do: "run", input, hidden, index, count: this.#children.count, addresses };
    return this.#here?.amend(order) ?? order;
  }

  #ready(): void {
    const owners = this.#children.runs.map((run) => (run?.state === "owning" ? run : undefined));
    const first = owners[0]?.ready;
    const { services: http = first?.address.http, operators: admin = first?.address.admin } = this.#ports.addresses;
    this.#children.isStrict = this.#ports.isEarly = false;
    printReady(
      {
        name: this.#name,
        key: first?.key ?? null,
        turn: owners.reduce((sum, run) => sum + (run?.ready?.turn ?? 0), 0),
        // Otherwise it is only for the other parts, and changes with each start.
        address: {
          listen: this.#input.values["listen"] === undefined ? undefined : first?.address.listen,
          http,
          admin,
        },
        ...(owners.length > 1 && { pids: owners.map((run) => run?.child.pid ?? null) }),
      },
      first?.isNew === true,
      this.#input,
    );
    if (first?.description !== undefined) this.#options.onReady(first.description);
  }

  #failed(index: number, { code, how, refusal }: ChildEnd): void {
    // The mistake of the first one is that of the whole command.
    const isFirst = this.#children.isStrict && this.#children.runs.every((run) => run === undefined);
    this.#isRefused = refusal !== undefined;
    if (refusal !== undefined)
      printError(errorOfRefusal(refusal, isFirst || this.#children.count === 1 ? undefined : index), this.#json);
    else if (!isFirst) this.#onNote({ level: "error", message: `part ${index} ${how}: the node stops` });
    this.#end(code);
  }

  async #stop(): Promise<void> {
    this.#isStopping = true;
    // Other machines take the parts while this one still answers.
    this.#children.isLeaving = true;
    const placed = await this.#placed?.catch(() => undefined);
    await placed?.handOver();
    this.#ports.close();
    await this.#children.closeHttp();
    await this.#children.stopAll();
    await placed?.close();
    await this.#here?.close(this.#isRefused);
  }
}
