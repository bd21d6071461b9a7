/**
 * A child of `maceken run --parts` (../parts/parent.ts): runs one part with the connections that the parent gives it, or tries an app. It
 * stops when the parent says so or has ended.
 */
import { existsSync } from "node:fs";
import { MaceKenError } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import { readManifest } from "../../log/disk/data-directory.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import type { MaceNode } from "../../node/clients/mace-node.ts";
import { nodeInternals } from "../../node/node.ts";
import { loadRetired } from "../../node/running/retired-modules.ts";
import type { NodeHttp } from "../../node/server/node-http.ts";
import { useParentPorts } from "../../node/server/parent-ports.ts";
import type { SocketHandle } from "../../node/server/paused-connections.ts";
import { ownProcess, Watchdog } from "../../node/watching/watchdog.ts";
import { notesToStderr } from "../../observe/words/notes.ts";
import { exitCode, exitCodeOf } from "../command/exit-codes.ts";
import { demandFile, loadApp } from "../command/load-app.ts";
import { printError } from "../command/output.ts";
import { tryApp } from "../parts/part-child.ts";
import {
  errorOfRefusal,
  type FromChild,
  type Order,
  orderVariable,
  refusalOfError,
  type RunOrder,
  type SpareOrder,
  type ToChild,
  type TrialOrder,
} from "../parts/part-messages.ts";
import { runNode } from "./run.ts";
import { stopRequested } from "./stop-request.ts";
import { warmUp } from "./warm-up.ts";

const lookMs = 50;
/** How long requests may take when the whole node stops; a node in one piece gives them as long. */
const closeMs = 1_000;
/** The same when only this part stops. */
const leaveMs = 5_000;

/** Resolves when the message is on its way, or the parent is gone. */
function tell(message: FromChild, handle?: SocketHandle): Promise<void> {
  return new Promise((resolve) =>
    process.connected ? process.send!(message, handle as never, {}, () => resolve()) : resolve(),
  );
}

class ChildPart {
  readonly #order: RunOrder;
  readonly #received: (() => void)[] = [];
  #http: NodeHttp | undefined;
  #isReady = false;
  /** No more connections are accepted. */
  #isClosing = false;
  #lastOffer = 0;
  #following: NodeJS.Timeout | undefined;
  #stop: (why: undefined) => void = () => {};
  readonly #stopping = new Promise<undefined>((resolve) => (this.#stop = resolve));

  constructor(order: RunOrder) {
    this.#order = order;
  }

  async run(): Promise<number> {
    const { input, hidden, index, count, addresses, trial } = this.#order;
    const describe = "dev" in hidden && index === 0 ? (await import("./dev-description.ts")).describeForDev : undefined;
    useParentPorts({
      addresses,
      served: (http) => void (this.#http = http),
      moved: (forwards) => {
        this.#isClosing ||= !forwards;
        void tell({ say: "moved", forwards });
      },
    });
    process.on("message", (message: ToChild, handle) => this.#hear(message, handle as SocketHandle | undefined));
    whenOrphaned(() => {
      // `maceken dev --page` kills a node to show what a crash does.
      if ("dev" in hidden) process.kill(process.pid, "SIGKILL");
      this.#isClosing = true;
      void this.#leave();
    });
    void stopRequested().then(() => tell({ say: "signalled" }));
    const ready = (node: object): void => {
      const { key, turn, address } = node as MaceNode<object>;
      const { isNew, kernel } = nodeInternals(node);
      const description = describe?.(node as MaceNode<object>, demandFile(input.arguments["APP"]!));
      const { version } = kernel.options.app;
      this.#isReady = true;
      clearInterval(this.#following);
      void tell({ say: "ready", part: { key, turn, isNew, version, address, description } });
    };
    const onStandby = (standby: { readonly isClose?: boolean }): void => this.#follow(standby);
    return runNode(
      input,
      this.#stopping,
      ready,
      { ...hidden, onStandby, ...(count > 1 && { part: `${index}/${count}` }) },
      {
        onNote: notesToStderr(input.flags["json"] === true, count > 1 ? index : undefined),
        async loaded({ version }) {
          if (trial === undefined || trial.unlessVersion === version) return;
          await tryApp(new URL(import.meta.url), { input, directories: trial.directories });
        },
        drained: () => void tell({ say: "drained" }),
        takenOver: () => void tell({ say: "moved", forwards: false }),
      },
    );
  }

  #follow(standby: { readonly isClose?: boolean }): void {
    let told = false;
    clearInterval(this.#following);
    this.#following = setInterval(() => {
      if (told === (standby.isClose === true)) return;
      told = !told;
      void tell({ say: "following", isClose: told });
    }, lookMs);
  }

  #hear(message: ToChild, handle: SocketHandle | undefined): void {
    switch (message.say) {
      case "connection":
        return this.#take(message, handle);
      case "received":
        return this.#received.shift()?.();
      case "close":
        this.#isClosing = true;
        return void Promise.resolve(this.#http?.close(closeMs)).then(() => tell({ say: "closed" }));
      case "stop":
        return void this.#leave();
    }
  }

  #take({ id, port, isContinued }: Extract<ToChild, { say: "connection" }>, handle: SocketHandle | undefined): void {
    if (id === this.#lastOffer) return;
    this.#lastOffer = id;
    const isTaken = handle !== undefined && !this.#isClosing;
    // Read only when the parent is sure to learn of it: if this process dies, it gives the connection to another one.
    void tell({ say: "taken", id, isTaken }).then(() => {
      if (!isTaken || this.#http?.accept(port, 0, handle, isContinued) !== true) handle?.close();
    });
  }

  /** Other parts go on with the connections of this one. */
  async #leave(): Promise<void> {
    // A start may take long, or never end. Nothing is lost, but a standby has a copy of the data to remove.
    if (!this.#isReady && this.#following === undefined) process.exit();
    if (this.#isReady && !this.#isClosing) {
      const given = this.#http?.give(this.#order.addresses, (port, _, connection) => {
        void tell({ say: "returned", port }, connection);
        return new Promise((resolve) => this.#received.push(resolve));
      });
      await Promise.race([given, delay(leaveMs)]);
    }
    this.#stop(undefined);
  }
}

function whenOrphaned(action: () => void): void {
  if (process.connected) process.once("disconnect", action);
  else action();
}

async function tryAll({ input, directories }: TrialOrder): Promise<number> {
  whenOrphaned(() => process.exit());
  // The parent gets the signal too, and ends this process.
  void stopRequested();
  const [{ tryUpgrade }, { whileRunning }] = await Promise.all([
    import("../data/try-upgrade.ts"),
    import("../../observe/log/read-directory.ts"),
  ]);
  const app = await loadApp(input.arguments["APP"]!);
  await loadRetired(app);
  const fromVersions: number[] = [];
  for (const [index, directory] of directories.entries()) {
    if (!existsSync(directory) || readManifest(new NodeDisk(), directory)?.born !== true) continue;
    // Otherwise the state is loaded once more, to find out which part it is.
    const count = directories.length;
    const part = count > 1 ? { node: input.values["name"]!, index, count } : undefined;
    const { error, fromVersion } = await whileRunning(directory, () =>
      tryUpgrade(directory, app, input.flags["take-back"] === true, part),
    );
    if (error !== null) throw errorOfRefusal(refusalOfError(error), index === 0 ? undefined : index);
    fromVersions.push(fromVersion);
  }
  await tell({ say: "tried", version: app.version, fromVersions });
  return exitCode.ok;
}

/** Loads all code, and resolves when the parent has a part for this process. */
async function waitAsSpare({ input }: SpareOrder): Promise<RunOrder> {
  // The parent gets the signal too, and ends this process.
  const ignore = (): void => {};
  const signals = ["SIGTERM", "SIGINT", "SIGHUP"] as const;
  for (const signal of signals) process.on(signal, ignore);
  const ordered = new Promise<ToChild | undefined>((resolve) => {
    process.once("message", resolve);
    whenOrphaned(() => resolve(undefined));
  });
  // Before the app: once the loader's hooks are installed, each import takes longer.
  await warmUp();
  // Otherwise the first turn starts the thread, which all nodes of the process share.
  ownProcess(input.flags["json"] === true);
  if (input.numbers["max-turn-ms"] !== 0) new Watchdog(0).start();
  const loaded = loadApp(input.arguments["APP"]!).then(() => tell({ say: "waiting" }));
  const message = await Promise.race([ordered, loaded.then(() => ordered)]);
  if (message?.say !== "run") process.exit();
  for (const signal of signals) process.off(signal, ignore);
  return message.order;
}

const given = JSON.parse(process.env[orderVariable]!) as Order;
delete process.env[orderVariable];
try {
  const order = given.do === "wait" ? await waitAsSpare(given) : given;
  process.exitCode = await (order.do === "run" ? new ChildPart(order).run() : tryAll(order));
} catch (error) {
  if (error instanceof MaceKenError) await tell({ say: "refused", error: refusalOfError(error) });
  else printError(error, given.input.flags["json"] === true);
  process.exitCode = exitCodeOf(error);
}
process.exit();
