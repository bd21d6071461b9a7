/**
 * A node that its program keeps while it is stopped and started again with edited code. Calls that come meanwhile wait,
 * and callers of suspended calls get their answers from the new code. If the new code does not fit the data, calls fail
 * with the reason until an edit corrects it: the old code never answers in its place.
 *
 * A node in the program's own server is kept too, because it starts again after a take-over that has failed late. The
 * server stays open across all these starts.
 */
import { enterEmptyContext } from "../base/async-context.ts";
import { MaceKenError, messageOf } from "../base/error.ts";
import { setImmediate } from "../base/timers-node.ts";
import { validateCallOptions } from "./clients/local-client.ts";
import type { Note } from "../kernel/contract/kernel-effect.ts";
import { backpressureOutcome } from "../kernel/contract/kernel-input.ts";
import { parseHostPort, showHostPort } from "../transport/addresses.ts";
import { clientOrKeys } from "./clients/client-target.ts";
import type { MaceNode } from "./clients/mace-node.ts";
import type { CallOptions } from "../service/node-client.ts";
import { methodProxy } from "./clients/method-proxy.ts";
import { nodeInternals, standFor } from "./node.ts";
import { EditedApps, forgetMissingFiles } from "./running/edited-apps.ts";
import { adoptServer, type Host, hostKey } from "./running/hosting.ts";
import type { Submit } from "./handover/conversation.ts";
import type { GivenNodeOptions } from "./running/node-options.ts";
import type { RunningNode } from "./running/running-node.ts";
import { appOf, startOnce } from "./start-once.ts";

type Methods = Record<string, (...args: readonly unknown[]) => Promise<unknown>>;

/** The functions of a node that stay valid across restarts. */
export type NodeCalls<S> = Pick<MaceNode<S>, "client" | "fetch" | "middleware" | "admin" | "stop">;

/** The restarts that are under way, of all nodes in the process. */
const restarts = new Set<Promise<unknown>>();

/** How long a restart waits for the lock or the lease of a process that has died. */
const deadOwnerMs = 10_000;

export class KeptNode<S> {
  isStopped = false;
  #options: GivenNodeOptions<S>;
  /** The node that was started last. It may have stopped. */
  #node: MaceNode<S> | undefined;
  /** The options with which it runs. Undefined if it does not. */
  #runsWith: GivenNodeOptions<S> | undefined;
  /** Set while a start is under way. */
  #starting: Promise<MaceNode<S>> | undefined;
  /** Stopped nodes of earlier starts, whose callers still wait for answers. */
  #earlier: RunningNode[] = [];
  #edits: EditedApps | undefined;
  #isEdited = false;
  #handle: MaceNode<S> | undefined;
  #host: Host | undefined;

  constructor(options: GivenNodeOptions<S>) {
    this.#options = options;
  }

  /** Starts a node that finds the new versions of its app by itself. Errors: see startNode. */
  static async following<S>(options: GivenNodeOptions<S>): Promise<MaceNode<S>> {
    EditedApps.claim(appOf(options));
    // Wait for restarts, or this node could take the directory that another has released for a moment.
    if (restarts.size > 0) await Promise.allSettled(restarts);
    const kept = new KeptNode(options);
    const edits = new EditedApps(appOf(options), () => kept.#edited());
    kept.#edits = edits;
    return kept.started().catch((error: unknown) => {
      edits.stop();
      throw error;
    });
  }

  /** From now on, the node has these options. */
  replace(options: GivenNodeOptions<S>): void {
    this.#options = options;
    if (this.#node !== undefined || this.#starting !== undefined) this.#edited();
  }

  #edited(): void {
    this.#isEdited = true;
    if (this.#starting !== undefined) return;
    const restart = this.#ready()
      .catch((error: unknown) => this.#noteFailure(error))
      .finally(() => restarts.delete(restart));
    restarts.add(restart);
  }

  #noteFailure(error: unknown): void {
    const message = `the node does not start with the edited code: ${messageOf(error)}`;
    const known = error instanceof MaceKenError && { code: error.code, fields: { remedy: error.remedy } };
    this.#note({ level: "error", message, ...known });
  }

  #note(note: Note): void {
    if (this.#node !== undefined) nodeInternals(this.#node).options.onNote(note);
  }

  /** Starts the node unless it runs. The result stays valid when it starts again. */
  async started(): Promise<MaceNode<S>> {
    await this.#ready();
    return this.#handle!;
  }

  #ready(): Promise<MaceNode<S>> {
    if (this.#starting !== undefined) return this.#starting;
    if (this.isStopped)
      return this.#node === undefined
        ? Promise.reject(new MaceKenError("MK_CLIENT_STOPPED", "the node has stopped"))
        : Promise.resolve(this.#node);
    if (this.#runsWith !== undefined && !this.#isEdited) return Promise.resolve(this.#node!);
    return (this.#starting = enterEmptyContext(() => this.#start()));
  }

  async #start(): Promise<MaceNode<S>> {
    // The module that has made the app is still running, and its importer may want the app for another node.
    await (this.#node && new Promise((next) => setImmediate(next)));
    try {
      do {
        this.#isEdited = false;
        const app = this.#edits?.take((note) => this.#note(note));
        if (app !== undefined) this.#options = { ...this.#options, app: app as never };
        if (this.#runsWith === this.#options) continue;
        await this.#startWith(this.#options).catch((error: unknown) => {
          if (!this.#isEdited) throw error;
        });
      } while (this.#isEdited);
      return this.#node!;
    } finally {
      this.#starting = undefined;
    }
  }

  /** `once` has options for this start only. */
  async #startWith(options: GivenNodeOptions<S>, once?: Partial<GivenNodeOptions<S>>): Promise<void> {
    const before = this.#node;
    if (this.#runsWith !== undefined) {
      const running = nodeInternals(before!);
      this.#runsWith = undefined;
      await running.stop(true);
      this.#earlier = [...this.#earlier, running].filter(({ driver }) => driver.unanswered > 0);
    }
    if (before !== undefined) forgetMissingFiles();
    const node = await this.#startInServer(
      before === undefined ? options : { ...onSamePorts(options, before), ...once },
    );
    this.#node = node;
    this.#runsWith = options;
    this.#handle = Object.assign(this.#handle ?? this.#makeHandle(), identityOf(node));
    standFor(this.#handle, node);
  }

  async #startInServer(options: GivenNodeOptions<S>): Promise<MaceNode<S>> {
    if (options.server !== this.#host?.server.server) {
      await this.#closeServer();
      const server = await adoptServer(options.server);
      this.#host = server && { server, restart: (storedVersion) => this.#restart(storedVersion) };
    }
    const hosted = this.#host === undefined ? options : { ...options, [hostKey]: this.#host };
    try {
      const node = await startOnce(hosted, this.#earlier);
      const { httpLimits, onNote } = nodeInternals(node).options;
      // If `serverReady` rejects, the process ends like one whose setup has thrown.
      void this.#host?.server.serveSoon({
        keepAliveMs: httpLimits.keepAliveMs,
        ready: options.serverReady,
        onNote,
      });
      return node;
    } catch (error) {
      if (this.#node === undefined) await this.#closeServer();
      throw error;
    }
  }

  async #closeServer(): Promise<void> {
    await this.#host?.server.close(0);
    this.#host = undefined;
  }

  /** See `Host.restart`. */
  async #restart(storedVersion: number): Promise<Submit> {
    if (this.isStopped) return (request, answered) => answered(backpressureOutcome(request, "the node has stopped"));
    const { takenOver } = nodeInternals(this.#node!);
    const once = { takeOver: false, takeBackFrom: storedVersion, waitForDirectoryMs: deadOwnerMs };
    this.#starting = this.#startWith(this.#options, once).then(() => this.#node!);
    try {
      const running = nodeInternals(await this.#starting);
      running.takenOver.push(...takenOver);
      return running.call;
    } catch (error) {
      this.isStopped = true;
      throw error;
    } finally {
      this.#starting = undefined;
    }
  }

  #makeHandle(): MaceNode<S> {
    const current = (): MaceNode<S> => this.#node!;
    return {
      ...this.calls,
      ...identityOf(current()),
      get turn() {
        return current().turn;
      },
      [Symbol.asyncDispose]: this.calls.stop,
    };
  }

  /** Calls `use` synchronously if the node runs, and otherwise when it has started. */
  #use<T>(use: (node: MaceNode<S>) => T): T | Promise<Awaited<T>> {
    if (this.#starting === undefined && this.#runsWith !== undefined) return use(this.#node!);
    return this.#ready().then(use) as Promise<Awaited<T>>;
  }

  #middleware(name: "middleware" | "admin", ...given: Parameters<MaceNode<S>["middleware"]>): void {
    const [, response, next] = given;
    this.#use((node) => node[name](...given))?.catch((error: unknown) => {
      if (next !== undefined) return (next as (error: unknown) => void)(error);
      const plain = "raw" in response ? response.raw : response;
      Object.assign(plain, { statusCode: 503 }).end();
    });
  }

  /** A client that stays valid when the node starts again. */
  #client(service: string, options: CallOptions | undefined): object {
    const clientIn = (node: MaceNode<S>): Methods => nodeInternals(node).client(service, options) as Methods;
    let owner = this.#node;
    let client = owner && clientIn(owner);
    return methodProxy((method, args) =>
      this.#use((node) => {
        if (node !== owner) client = clientIn(node);
        owner = node;
        return client![method]!(...args);
      }),
    );
  }

  readonly calls: NodeCalls<S> = {
    client: (target: string, options?: CallOptions) => {
      validateCallOptions(options);
      return clientOrKeys(appOf(this.#options), target, (service) => this.#client(service, options)) as never;
    },
    fetch: (request, ...native) => this.#use((node) => node.fetch(request, ...native)),
    middleware: (request, response, next) => this.#middleware("middleware", request, response, next),
    admin: ((request: Request, response: never, next?: () => void) =>
      typeof request.headers.get === "function"
        ? this.#use((node) => node.admin(request))
        : this.#middleware("admin", request, response, next)) as MaceNode<S>["admin"],
    stop: async () => {
      this.isStopped = true;
      this.#edits?.stop();
      if (this.#starting !== undefined) await this.#starting.catch(() => {});
      await this.#node?.stop();
      for (const { driver } of this.#earlier.splice(0)) driver.stop();
    },
  };
}

/** The fields of a node that stay the same until it starts again. */
function identityOf<S>({
  name,
  part,
  key,
  address,
}: MaceNode<S>): Pick<MaceNode<S>, "name" | "part" | "key" | "address"> {
  return { name, part, key, address };
}

/** Replaces port 0 by the port of the previous start, so that clients can go on using it. */
function onSamePorts<S>(options: GivenNodeOptions<S>, { address }: MaceNode<S>): GivenNodeOptions<S> {
  const kept = (["listen", "http", "admin"] as const).flatMap((name) =>
    options[name] !== undefined && address[name] !== undefined && parseHostPort(options[name], name).port === 0
      ? [[name, showHostPort(address[name])]]
      : [],
  );
  return { ...options, ...Object.fromEntries(kept) };
}
