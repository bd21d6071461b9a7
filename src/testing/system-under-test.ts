/**
 * A system of nodes in memory, for tests: the simulator's machines, network and clocks, driven step by step by the test.
 * Nothing here listens on a port or waits for real time.
 */
import { isName, nodeOfAddress, serviceOfAddress, type Address } from "../base/address.ts";
import { durationRemedy, millisecondsOf, type DurationLike } from "../base/duration.ts";
import { MaceKenError } from "../base/error.ts";
import { nearestName } from "../base/near-names.ts";
import { validatePartCount, partsDiffer } from "../base/part.ts";
import type { Outcome } from "../base/rejection.ts";
import { asText, formatGiven } from "../base/visible-text.ts";
import { type OptionTypes, validateOptions } from "../base/options.ts";
import type { SubmittedRequest } from "../node/http/http-edge.ts";
import { localClient, validateCallOptions } from "../node/clients/local-client.ts";
import { methodProxy } from "../node/clients/method-proxy.ts";
import { statusChooser, type StatusChooser } from "../node/http/chosen-status.ts";
import { loadRetired } from "../node/running/retired-modules.ts";
import { printView } from "../observe/format/print-view.ts";
import { defaultBounds, viewOf } from "../observe/format/view.ts";
import { AppDefinition, notAnApp } from "../service/app.ts";
import { SeededChoices } from "../sim/time/choices.ts";
import type { MemoryDisk } from "../sim/machines/memory-disk.ts";
import type { SimulatedMachine } from "../sim/machines/simulated-machine.ts";
import { simulatedKey, SimulatedNetwork } from "../sim/machines/simulated-network.ts";
import { Timeline } from "../sim/time/timeline.ts";
import { type DeclaredNode, innerParts, membersOf, mistakeInParts, namesOfParts } from "../sim/world/members.ts";
import { WorldDefinition } from "../sim/world/world-definition.ts";
import { AskedCalls, TestLine, ThrownErrors } from "./asked-calls.ts";
import type { NodeFakes } from "./faked-effects.ts";
import { LivelockWatch } from "./livelock-watch.ts";
import { NodeUnderTest } from "./node-under-test.ts";
import { type MachineOverrides, moment, type PartUnderTest, type SystemPorts } from "./part-under-test.ts";
import { productionData, type ProductionData } from "./production-data.ts";
import { Progress } from "./progress.ts";
import { SentMessages } from "./sent-messages.ts";
import type { CrashOptions, FailedWork } from "./system-types.ts";
import { checkAlwaysProperties } from "./watched-world.ts";
import { LiveView } from "../sim/judges/live-view.ts";
import { whatIsNext } from "./what-is-next.ts";
import { formatTarget } from "../sim/world/format-values.ts";
import type { CallOptions } from "../service/node-client.ts";

export interface SystemSettings {
  readonly effects?: Readonly<Record<string, NodeFakes | undefined>>;
  readonly from?: Readonly<Record<string, string | undefined>>;
  readonly parts?: Readonly<Record<string, number | undefined>>;
  readonly now?: Date;
  readonly seed?: number;
  readonly maxTurnsInARow?: number;
  readonly maxFakeWaitMs?: DurationLike;
}

interface GivenNodes {
  readonly nodes: WorldDefinition["nodes"];
  /**
   * The declared model (sim/world/), if the test was started with one: its properties are checked in the test as well.
   */
  readonly definition?: WorldDefinition;
}

/** A node's data, as `backup` returns them. */
interface NodeBackup {
  readonly node: string;
  /** The disk of each part. */
  readonly disks: readonly MemoryDisk[];
}

/** Settings that were read from JSON have null for those that are absent. */
const systemOptionTypes: OptionTypes<SystemSettings> = {
  effects: ["an object", null],
  maxFakeWaitMs: ["a duration", null],
  from: ["an object", null],
  parts: ["an object", null],
  now: ["an object", null],
  seed: ["a number", "digits", null],
  maxTurnsInARow: ["a number", "digits", null],
};

const defaultStartMs = Date.UTC(2030, 0, 1);
const inspectBounds = { ...defaultBounds, depth: 20, items: 1_000 };

export class SystemUnderTest {
  readonly #nodes = new Map<string, NodeUnderTest>();
  /** The parts of all nodes, by name. */
  readonly #parts = new Map<string, PartUnderTest>();
  readonly #network: SimulatedNetwork;
  readonly #progress: Progress;
  readonly #sent = new SentMessages();
  readonly #asked = new AskedCalls();
  readonly #startedAt: number;
  readonly #startLine: TestLine;
  /** Whether the test has restored a node, so that messages may be lost. */
  #hasRestored = false;
  /** Whether the condition of `waitUntil` is running. */
  #isInCondition = false;
  #stopped: Promise<void> | undefined;

  constructor(
    { nodes: apps, definition }: GivenNodes,
    data: ReadonlyMap<string, ProductionData>,
    { effects = {}, now, seed = 1, maxTurnsInARow, maxFakeWaitMs }: SystemSettings,
    startLine: TestLine,
    overrides: MachineOverrides | undefined,
  ) {
    this.#startLine = startLine;
    const fakeWaitMs = maxFakeWaitMs === undefined ? undefined : validateDurationMs(maxFakeWaitMs, "maxFakeWaitMs");
    const livelocks = new LivelockWatch(maxTurnsInARow, () =>
      [...this.#parts.values()].flatMap(({ machine }) => machine.kernel?.view.state ?? []),
    );
    this.#startedAt = now === undefined ? defaultStartMs : now.getTime();
    const timeline = new Timeline(new SeededChoices(seed));
    const members = membersOf(apps);
    const parts = this.#parts;
    const each = <T>(ask: (part: PartUnderTest) => T): T[] => Array.from(parts.values(), ask);
    const isAwaited = (): boolean => each(({ calls }) => !calls.isEmpty).includes(true);
    const isFakeBusy = (): boolean => each(({ effects: { isBusy } }) => isBusy).includes(true);
    const progress = new Progress(timeline, {
      send: () => each(({ calls }) => calls.send()).includes(true),
      isBusy: isFakeBusy,
      answer: (onlyAwaited) => each(({ calls }) => calls.answer(onlyAwaited)).includes(true),
      isAwaited,
      giveUp: (failure) => this.#giveUp(failure),
      testGoesOn: () => livelocks.testGoesOn(),
      next: () => whatIsNext(parts, this.now()),
    });
    this.#progress = progress;
    const link = { latencyMs: moment.way, jitterMs: moment.way };
    const network = new SimulatedNetwork(timeline, [...members.keys()], link, innerParts(members));
    this.#network = network;
    network.resendMs = 0;
    network.doDialsWait = true;
    const remedy = "This is a bug in MaceKen, and not in your program. Report it with this test.";
    network.onLivelock = (what) => progress.fail(new MaceKenError("MK_TIMED_OUT", what, { remedy }));
    const keys = new Map(Array.from(data, ([name, { key }]) => [name, key]));
    network.keyOf = (name) => keyOf(name, keys, parts);
    const machines = new Map<string, SimulatedMachine>();
    const view = definition && new LiveView(definition, machines, [], isAwaited, apps);
    const ports: SystemPorts = {
      timeline,
      network,
      progress,
      sent: this.#sent,
      thrown: new ThrownErrors(),
      livelocks,
      world: definition,
      isFakeBusy,
      maxFakeWaitMs: fakeWaitMs,
      overrides,
      settled() {
        try {
          if (view !== undefined) checkAlwaysProperties(definition!, view);
        } catch (error) {
          progress.fail(error);
        }
      },
    };
    for (const [name, { dials }] of apps) {
      const names = namesOfParts(apps, name);
      const settings = names.map((part) => ({
        member: members.get(part)!,
        fakes: effects[name] ?? {},
        peering: network.peeringOf(part, dials, true, false, names),
        startedAt: this.#startedAt,
      }));
      const node = new NodeUnderTest(name, settings, ports);
      this.#nodes.set(name, node);
      for (const part of node.parts) {
        parts.set(part.name, part);
        machines.set(part.name, part.machine);
      }
    }
    try {
      // Nodes with stored data start first, because the others take their TLS keys from what these nodes have pinned.
      for (const [name, { disk }] of data) {
        parts.get(name)!.machine.disk = disk;
        parts.get(name)!.start();
      }
      for (const [name, part] of parts) if (!data.has(name)) part.start();
    } catch (error) {
      this.#end();
      throw error;
    }
  }

  #end(): void {
    this.#progress.end();
    for (const { machine } of this.#parts.values()) machine.kill();
  }

  #node(name: string): NodeUnderTest {
    if (this.#stopped !== undefined) throw new MaceKenError("MK_CLIENT_STOPPED", "the system has been stopped");
    const node = this.#nodes.get(name);
    if (node === undefined) throw noNode(asText(name), [...this.#nodes.keys()]);
    return node;
  }

  /** Checks the node's latest turns for untracked writes, before the test sees their state or loses it. */
  #audited(node: NodeUnderTest): NodeUnderTest {
    // A condition is evaluated after each turn, so an audit in it would not be amortised.
    if (this.#progress.failure !== undefined || this.#isInCondition) return node;
    try {
      for (const part of node.parts) part.catchUpAudit();
    } catch (error) {
      this.#progress.fail(error);
      this.#progress.isFailureReported = true;
      throw error;
    }
    return node;
  }

  #giveUp(failure: Error | undefined): void {
    for (const { calls, node } of this.#parts.values()) {
      if (failure !== undefined && !calls.isEmpty) this.#progress.isFailureReported = true;
      calls.giveUp((what) => {
        if (failure !== undefined) return failure;
        const { words, remedy = "Let time pass before you await the answer: `await system.advance(…)`." } = whatIsNext(
          this.#parts,
          this.now(),
        );
        const call = formatTarget(`${node}/${what}`);
        return new MaceKenError("MK_TIMED_OUT", `${call} has no answer while time stands still${words}`, { remedy });
      });
    }
  }

  /** Resolves when the nodes know each other. */
  begun(): Promise<void> {
    return this.#progress.reach({ kind: "idle" });
  }

  client(address: Address, options?: CallOptions): object {
    validateCallOptions(options);
    return this.#useOrAskForKey(address, (node, service) => this.#clientOf(node, service, options));
  }

  /**
   * Returns the result of `use` for the service at an address. For a kind (a class of keyed services), returns a
   * function of the key that does so.
   */
  #useOrAskForKey<T>(
    address: Address,
    use: (node: NodeUnderTest, service: string, isOfKind: boolean) => T,
  ): T | ((...params: unknown[]) => T) {
    if (typeof address !== "string" || !address.includes("/"))
      throw new MaceKenError("MK_ADDRESS_INVALID", `${formatGiven(address)} is not an address`, {
        remedy: 'Write "node/service" or "node/kind", with a node that was given to startSystem.',
      });
    const node = this.#node(nodeOfAddress(address));
    const service = serviceOfAddress(address);
    const kind = node.app.kinds.all.get(service);
    if (kind === undefined) return use(node, service, false);
    return (...params) => use(node, node.app.askedFor({ kind, params }), true);
  }

  #clientOf(node: NodeUnderTest, service: string, options: CallOptions | undefined): object {
    node.serviceName(service);
    const submit = (request: SubmittedRequest, answered: (outcome: Outcome<unknown>) => void): void => {
      const line = new TestLine();
      node.submit(request, true).then(
        (outcome) => {
          if (!outcome.ok) line.locate(outcome.error);
          answered(outcome);
        },
        (error) => answered({ ok: false, error }),
      );
    };
    const statusOf: StatusChooser = (error) => statusChooser(node.app.httpOptions, () => {})(error);
    const client = localClient(service, submit, options, undefined, statusOf) as Record<
      string,
      (...args: unknown[]) => Promise<unknown>
    >;
    return methodProxy((method, args) => this.#asked.pass(client[method]!(...args)));
  }

  read(address: Address): object | undefined {
    return this.#useOrAskForKey(address, (node, service, isOfKind) =>
      isOfKind ? this.#audited(node).findService(service) : this.#audited(node).service(service),
    );
  }

  inspect(address: Address): string | object {
    return this.#useOrAskForKey(address, (node, service) =>
      printView(viewOf(this.#audited(node).service(service), inspectBounds, node.name)),
    );
  }

  sent(address: Address): object {
    return this.#useOrAskForKey(address, (node, service) =>
      this.#sent.to(node.name, node.serviceName(service), node.app.kinds),
    );
  }

  async fetch(node: string, request: Request): Promise<Response> {
    return this.#node(node).fetch(request);
  }

  deadLetters(node: string): readonly FailedWork[] {
    return this.#node(node).deadLetters();
  }

  now(): number {
    return this.#startedAt + this.#progress.nowMs;
  }

  async advance(duration: DurationLike): Promise<void> {
    const atMs = this.#progress.nowMs + validateDurationMs(duration, "advance");
    await new TestLine().of(this.#progress.reach({ kind: "time", atMs }));
  }

  async waitUntil(holds: () => boolean): Promise<void> {
    if (typeof holds !== "function")
      throw new MaceKenError("MK_USAGE", `\`waitUntil\` takes a function, not ${formatGiven(holds)}`, {
        remedy: "Write system.waitUntil(() => condition), so that the condition is evaluated after each turn.",
      });
    const condition = (): boolean => {
      this.#isInCondition = true;
      try {
        return holds();
      } finally {
        this.#isInCondition = false;
      }
    };
    await new TestLine().of(this.#progress.reach({ kind: "state", holds: condition }));
  }

  crash(name: string, options?: CrashOptions<DurationLike>): void {
    validateOptions("a crash", options, { downMs: "a duration", key: "a string" });
    const { downMs = 1_000, key } = options ?? {};
    const node = this.#audited(this.#node(name));
    const ms = validateDurationMs(downMs, "downMs");
    for (const part of key === undefined ? node.parts : [node.partOfKey(key)]) part.crash(ms);
  }

  async move(name: string, key: string): Promise<void> {
    const node = this.#audited(this.#node(name));
    await new TestLine().of(node.move(node.partOfKey(key)));
  }

  partition(one: string, other: string): (() => void) & Disposable {
    const network = this.#network;
    if (this.#node(one) === this.#node(other))
      throw new MaceKenError("MK_USAGE", `a partition is between two nodes, not between ${one} and itself`, {
        remedy: "Name two different nodes of the system.",
      });
    const links = [network.link(one, other), network.link(other, one)];
    for (const link of links) network.block(link);
    const heal = (): void => {
      for (const link of links.splice(0)) network.unblock(link);
      this.#progress.wake();
    };
    return Object.assign(heal, { [Symbol.dispose]: heal });
  }

  async upgrade(name: string, app: unknown): Promise<this> {
    const node = this.#audited(this.#node(name));
    const definition = validateApp(app, name);
    await loadRetired(definition);
    const parts = node.parts.length === 1 ? undefined : node.parts.length;
    validateParts(new Map([[name, { app: definition, dials: undefined, parts }]]));
    await node.upgrade(definition);
    return this;
  }

  backup(name: string): NodeBackup {
    return { node: name, disks: this.#audited(this.#node(name)).parts.map(({ machine }) => machine.backup()) };
  }

  async restore(name: string, backup: NodeBackup): Promise<void> {
    const node = this.#audited(this.#node(name));
    if (typeof backup?.node !== "string")
      throw new MaceKenError("MK_USAGE", "`restore` takes a backup that `system.backup` has returned");
    if (backup.node !== name)
      throw new MaceKenError("MK_DIRECTORY_OTHER_NODE", `this is a backup of ${backup.node}, not of ${name}`);
    if (backup.disks.length !== node.parts.length) {
      const { message } = partsDiffer(`this backup of ${name}`, backup.disks.length, node.parts.length);
      throw new MaceKenError("MK_PARTS_DIFFER", message, { remedy: "Give both systems the same `parts`." });
    }
    this.#hasRestored = true;
    for (const [index, part] of node.parts.entries()) {
      this.#sent.keep(part.name);
      part.machine.restore(backup.disks[index]!, 0);
    }
    await this.begun();
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  async #stop(): Promise<void> {
    try {
      if (this.#progress.failure === undefined) await this.begun();
      else if (!this.#progress.isFailureReported) throw this.#progress.failure;
      for (const node of this.#nodes.values()) this.#audited(node);
    } finally {
      this.#end();
    }
    const { unseen } = this.#asked;
    if (unseen !== undefined) throw unseen.error;
    const letters = Array.from(this.#parts.values(), (part) => part.forgotten(this.#hasRestored)).flat();
    if (letters.length === 0) return;
    const what = letters.length === 1 ? "a dead letter" : `${letters.length} dead letters`;
    const error = new MaceKenError(
      "MK_PARKED",
      `there ${letters.length === 1 ? "is" : "are"} ${what} that the test does not know of:\n${letters.map(({ text }) => `  ${text}`).join("\n")}`,
      {
        cause: letters[0]!.cause,
        remedy: "Repair what failed; or, if the test expects it, look at it with `system.deadLetters(node)`.",
      },
    );
    // The end of a block with `await using` has no line in the test's file.
    this.#startLine.locate(error);
    throw error;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

function noNode(name: string, names: readonly string[]): MaceKenError {
  const near = nearestName(name, names);
  return new MaceKenError(
    "MK_ADDRESS_INVALID",
    `there is no node ${JSON.stringify(name)}; ${near === undefined ? `there are ${names.join(", ")}` : `did you mean ${near}?`}`,
    { remedy: 'Name a node that was given to startSystem; a service is "node/service".' },
  );
}

/** The fingerprint of a node's TLS key. Stored data have pinned the keys of production, so those are used if they are known. */
function keyOf(name: string, given: ReadonlyMap<string, string>, parts: ReadonlyMap<string, PartUnderTest>): string {
  const own = given.get(name);
  if (own !== undefined && own !== "") return own;
  for (const { machine } of parts.values()) {
    const pinned = machine.kernel?.view.channels.get(name)?.key;
    if (pinned !== undefined && pinned !== "") return pinned;
  }
  return simulatedKey(name);
}

function validateDurationMs(duration: DurationLike, what: string): number {
  const ms = millisecondsOf(duration);
  if (ms >= 0 && ms < Infinity) return Math.round(ms);
  throw new MaceKenError("MK_USAGE", `\`${what}\` takes a time such as "29 min", not ${formatGiven(duration)}`, {
    remedy: durationRemedy,
  });
}

function validateApp(app: unknown, node: string): AppDefinition {
  if (app instanceof AppDefinition) return app;
  throw notAnApp(app, `what startSystem was given for ${node}`);
}

function nodesIn(given: object): GivenNodes["nodes"] {
  const nodes = new Map<string, { app: AppDefinition; dials: undefined }>();
  for (const [name, app] of Object.entries(given ?? {})) {
    if (!isName(name))
      throw new MaceKenError("MK_USAGE", `${JSON.stringify(name)} is not a name for a node`, {
        remedy: "Use letters, digits, '.', '_' and '-'.",
      });
    nodes.set(name, { app: validateApp(app, name), dials: undefined });
  }
  if (nodes.size === 0)
    throw new MaceKenError("MK_USAGE", "a system has at least one node", {
      remedy: "Write startSystem({ bank }), with the app of each node by its name.",
    });
  return nodes;
}

function validateParts(nodes: GivenNodes["nodes"]): void {
  const mistake = mistakeInParts(nodes);
  if (mistake !== undefined) throw new MaceKenError("MK_USAGE", mistake.what, { remedy: mistake.remedy });
}

/** `given`: apps by the names of their nodes, or a world. Errors: those of startNode. */
export async function systemOf(
  given: object,
  options?: SystemSettings,
  overrides?: MachineOverrides,
): Promise<SystemUnderTest> {
  const line = new TestLine();
  validateOptions("the system", options, systemOptionTypes);
  const settings: SystemSettings = Object.fromEntries(
    Object.entries(options ?? {}).filter(([, value]) => value !== null),
  );
  const system =
    given instanceof WorldDefinition ? { nodes: given.nodes, definition: given } : { nodes: nodesIn(given) };
  const { effects = {}, from = {}, parts = {}, now } = settings;
  const unknown = [effects, from, parts].flatMap(Object.keys).find((name) => !system.nodes.has(name));
  if (unknown !== undefined) throw noNode(unknown, [...system.nodes.keys()]);
  // A test runner may have a Date of its own.
  if (now !== undefined && Number.isNaN(typeof now.getTime === "function" ? now.getTime() : NaN))
    throw new MaceKenError("MK_USAGE", "`now` is not a valid Date", { remedy: 'Write `now: new Date("2026-11-03")`.' });
  for (const { app } of system.nodes.values()) await loadRetired(app);
  const data = new Map<string, ProductionData>();
  const nodes = new Map<string, DeclaredNode>();
  for (const [name, node] of system.nodes) {
    const wanted = parts[name] === undefined ? node.parts : validatePartCount(parts[name], `\`parts.${name}\``);
    const stored = from[name] === undefined ? undefined : await productionData(from[name], name, wanted);
    for (const [part, each] of stored ?? []) data.set(part, each);
    const count = stored?.size ?? wanted;
    nodes.set(name, { ...node, parts: count === 1 ? undefined : count });
  }
  validateParts(nodes);
  const started = new SystemUnderTest({ ...system, nodes }, data, settings, line, overrides);
  try {
    await started.begun();
  } catch (error) {
    // The test gets no system that it could stop.
    await started.stop();
    throw error;
  }
  return started;
}
