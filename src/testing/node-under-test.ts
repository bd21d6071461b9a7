/**
 * One node of a system under test, as the test sees it: whole, in however many parts it runs (part-under-test.ts). A call
 * goes straight to the part that has its service. system-under-test.ts joins the nodes.
 */
import { partOf } from "../base/part.ts";
import { formatName, isPathName, keyTooLong, maxKeyLength } from "../base/service-key.ts";
import { MaceKenError } from "../base/error.ts";
import { nearestName } from "../base/near-names.ts";
import type { Outcome } from "../base/rejection.ts";
import type { SubmittedRequest } from "../node/http/http-edge.ts";
import type { AppDefinition } from "../service/app.ts";
import { withTraps } from "../sim/time/turn-traps.ts";
import { visibleService } from "../sim/world/keys-of-kinds.ts";
import { type PartSettings, PartUnderTest, type SystemPorts } from "./part-under-test.ts";
import type { FailedWork } from "./system-types.ts";
import { posix } from "node:path";
import { splitClassName } from "../base/frame-class.ts";
import { classOfInstance, namesakesOf } from "../heap/classes/class-registry.ts";
import { isOfRetiredModule } from "../heap/loading/retired-classes.ts";
import type { NodeState } from "../turn/state/node-state.ts";
import { everyService } from "../sim/world/whole-state.ts";

export class NodeUnderTest {
  readonly name: string;
  /** The shards of the node. A node without `parts` has a single one. */
  readonly parts: readonly PartUnderTest[];
  readonly #system: SystemPorts;
  /** Resolves when the last move or upgrade is over. */
  #changed: Promise<unknown> = Promise.resolve();

  constructor(name: string, parts: readonly Omit<PartSettings, "submit">[], system: SystemPorts) {
    this.name = name;
    this.#system = system;
    const submit: PartSettings["submit"] = (request) => this.submit(request, false);
    this.parts = parts.map((settings) => new PartUnderTest({ ...settings, submit }, system));
  }

  /** The app that runs now. */
  get app(): AppDefinition {
    return this.parts[0]!.app;
  }

  /** The name of the service that an address means. Errors: MK_SERVICE_UNKNOWN. */
  serviceName(asked: string): string {
    const name = this.app.nameOf(asked);
    if (name !== undefined && (this.app.hasUnnamedKeys || this.app.has(name))) return name;
    const names = [...this.app.factories.keys(), ...this.app.kinds.all.keys()];
    const near = nearestName(asked, names);
    throw new MaceKenError(
      "MK_SERVICE_UNKNOWN",
      `${this.name} has no service ${JSON.stringify(asked)}${near === undefined ? `; it has ${names.join(", ")}` : `; did you mean ${near}?`}`,
    );
  }

  /** `asked`: a key, or the name of a service. */
  #partWith(asked: string): PartUnderTest {
    const { app, parts } = this;
    return parts[app.partOf(app.nameOf(asked) ?? asked, parts.length)]!;
  }

  /** `key`: a key, the first parameter of a path, or the name of a named service. Errors: MK_USAGE, MK_ADDRESS_INVALID. */
  partOfKey(key: string): PartUnderTest {
    if (!this.app.hasKeys)
      throw new MaceKenError("MK_USAGE", `${this.name} has no keyed services, so no part of it has a key`, {
        remedy: `Restart the whole node: system.crash("${this.name}").`,
      });
    if (typeof key !== "string")
      throw new MaceKenError("MK_USAGE", `a key is a string, not ${typeof key}`, {
        remedy: `Name a key of ${this.name}, such as "ann".`,
      });
    if (key.length > maxKeyLength) throw keyTooLong();
    return this.parts[this.app.factories.has(key) ? 0 : partOf(key, this.parts.length)]!;
  }

  /** The service after the last turn; undefined for a key that does not exist. Errors: MK_SERVICE_UNKNOWN. */
  findService(asked: string): object | undefined {
    const name = this.serviceName(asked);
    const { kernel } = this.#partWith(asked).machine;
    return kernel && visibleService(kernel.view.state, this.app, name);
  }

  /** Like `findService`, for a service that must exist. */
  service(asked: string): object {
    const service = this.findService(asked);
    if (service === undefined)
      throw new MaceKenError(
        "MK_SERVICE_UNKNOWN",
        `${this.name} has no service for the key ${JSON.stringify(isPathName(asked) ? formatName(asked) : asked)} yet`,
        {
          remedy: "A keyed service exists once a message has changed something in it.",
        },
      );
    return service;
  }

  async submit(request: SubmittedRequest, isRepeated: boolean): Promise<Outcome<unknown>> {
    const answer = this.#partWith(request.service).calls.add(request, isRepeated, this.#system.isFakeBusy());
    this.#system.progress.wake();
    const outcome = await answer;
    if (!outcome.ok) this.#system.thrown.markReported(outcome.error);
    return outcome;
  }

  /** The first part that is up handles the request. Errors: MK_CLIENT_UNREACHABLE while the node is down. */
  async fetch(request: Request): Promise<Response> {
    const part = this.parts.find(({ machine }) => machine.process !== undefined);
    if (part === undefined) throw new MaceKenError("MK_CLIENT_UNREACHABLE", `${this.name} is down`);
    return part.fetch(request);
  }

  deadLetters(): FailedWork[] {
    const letters = this.parts.flatMap((part) => part.deadLetters());
    if (this.parts.length > 1) letters.sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
    return letters.map(({ what, error, attempts }) => ({ what, error, attempts }));
  }

  /** Stops the part cleanly and starts it again. Before it stops, it only runs the requests that it has already accepted. */
  move(part: PartUnderTest): Promise<void> {
    const { progress } = this.#system;
    const { calls, machine } = part;
    return this.#enqueueChange(async () => {
      const hasNoRequests = (): boolean => {
        calls.isPaused = true;
        return (machine.process?.kernel.view.waitingRequests ?? 0) === 0;
      };
      try {
        await progress.reach({ kind: "state", holds: hasNoRequests });
        await this.#restart(part, part.app);
      } finally {
        calls.isPaused = false;
      }
      await progress.reach({ kind: "idle" });
    });
  }

  /** Errors: those of a start; then all parts go on with the old app. */
  upgrade(app: AppDefinition): Promise<void> {
    const { name, parts } = this;
    const { progress } = this.#system;
    return this.#enqueueChange(async () => {
      await progress.reach({ kind: "idle" });
      for (const { kernel } of parts.map(({ machine }) => machine))
        if (kernel !== undefined) withTraps(() => requireNewClasses(kernel.view.state, app, name));
      // The first part needs no dry run, because nothing has changed yet if it cannot start.
      for (const part of parts.slice(1)) part.rehearse(app);
      for (const part of parts) {
        await this.#restart(part, app);
        await progress.reach({ kind: "idle" });
      }
    });
  }

  async #restart(part: PartUnderTest, app: AppDefinition): Promise<void> {
    part.end();
    await this.#system.progress.reach({ kind: "idle" });
    part.replaceApp(app);
  }

  /** Queues moves and upgrades, so that a test need not wait for one before it begins the next. */
  #enqueueChange(change: () => Promise<void>): Promise<void> {
    const changed = this.#changed.then(change);
    this.#changed = changed.catch(() => {});
    return changed;
  }
}

/**
 * Finds upgrades that would change nothing. In production the new version of a module takes the place of the old one. A test that imports
 * both, as `hall.v1.ts` and `hall.ts`, has two classes `Hall`: the stored objects refer to the old class, so they would keep it, without
 * `upgraded()` and without new methods. Errors: MK_UPGRADE_FAILED.
 */
function requireNewClasses(state: NodeState, app: AppDefinition, node: string): void {
  const made: Record<string, unknown> = Object.fromEntries(state.services);
  const seen = new Set<unknown>();
  for (const [name, service] of everyService(state)) {
    const old = classOfInstance(service);
    if (old === undefined || seen.has(old) || isOfRetiredModule(old)) continue;
    seen.add(old);
    const namesakes = namesakesOf(old);
    if (namesakes.length === 0) continue;
    const now = classMadeBy(app, name, made);
    if (now === undefined || !namesakes.includes(now)) continue;
    const [oldModule, className] = splitClassName(old.compiledName);
    const [newModule] = splitClassName(now.compiledName);
    if (oldModule === newModule) continue;
    const path = posix.relative(posix.dirname(newModule), oldModule);
    throw new MaceKenError(
      "MK_UPGRADE_FAILED",
      `${node} would not be upgraded, because the old module is not listed in \`retired\`: ${formatName(name)} is a ${className} of ${oldModule}, and the new app has another ${className}, of ${newModule}`,
      {
        remedy: `Tell the new app which module it replaces: app({ version: ${app.version}, retired: ["${path.startsWith(".") ? path : `./${path}`}.ts"] }). Or do without the old module, and start with data that the old version has written: startSystem(apps, { from: { ${node}: "DIR" } }).`,
      },
    );
  }
}

/** Undefined if the app has no such service any more, or its constructor works only in a turn. */
function classMadeBy(app: AppDefinition, name: string, made: object): ReturnType<typeof classOfInstance> {
  try {
    const service = app.isKeyed(name) ? app.makeKey(name) : app.factories.get(name)?.(made);
    return typeof service === "object" && service !== null ? classOfInstance(service) : undefined;
  } catch {
    return undefined;
  }
}
