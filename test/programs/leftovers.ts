/**
 * Searches a node for what its work has left behind. The search knows no table and no index: it follows every field, also private ones,
 * from the kernel, and reports each collection that is not empty. So a new index is covered without a change here.
 */
import { coreOf } from "#maceken/kernel/kernel-core.js";
import { Session } from "node:inspector";
import { Queue } from "#maceken/base/queue.js";
import type { SimulatedMachine } from "#maceken/sim/machines/simulated-machine.js";
import { dataPath } from "#maceken/sim/machines/simulated-process.js";
import type { Violation } from "./judge.ts";

const tablesOfWork = [
  "timers",
  "calls",
  "local",
  "deferred",
  "effects",
  "dead",
  "suspended",
  "holds",
  "ended",
  "erasing",
] as const;

/** The search does not follow these fields. Their size depends on the app or the peers, or they are caches with a bound. */
const skippedFields = new Set([
  ...[
    "options",
    "limits",
    "ports",
    "host",
    "app",
    "kinds",
    "knownRules",
    "edited",
    "named",
    "channels",
    "channelLanes",
    "peers",
    "outboxes",
  ],
  ...["heap", "shape", "shapes", "recorder", "strictAudit", "subgraphs", "deletedRuns", "stuck", "reported"],
  // An effect remembers as many starts as its rate allows.
  "windows",
  // The kernel remembers a fixed number of the latest calls of sessions.
  "recentRanges",
  // It has at most one short list for each kind.
  "samples",
  // It has at most one entry for each effect.
  "notedAt",
  // The next start removes the eras without keys, and the next long answer removes the names of expired ones.
  ...["eras", "inMemory"],
  // The next message removes the times of earlier ones, and the next acknowledgement the size of a full outbox.
  ...["sentAt", "fullOutboxBytes"],
]);
/** These collections have entries in a node that has no work. The search follows their entries. */
const fixedCollections =
  /^state\.(services|fences|keyHistories|peerCalls|peerCalls\.\*\.(channels|past|past\.\*)|lists|lists\.\*\.copies|startMarks\.after)$|\.(names\.byKind|work\.all|resends\.queues|effects\.(queues|fillOrder))$/;

export function findOpenWork({ name, kernel }: SimulatedMachine): string[] {
  const { state, executor } = coreOf(kernel!);
  const open = tablesOfWork.filter((table) => (state[table]?.size ?? 0) > 0).map((table) => `${name} has ${table}`);
  const sleepers = state.sleep === undefined ? [] : [...executor.sleepers.all()];
  const waiting = sleepers.filter(({ entries }) => entries.length > 0);
  return [...open, ...waiting.map((sleeper) => `${sleeper.name} sleeps with work`)];
}

/** Call it when all keys have been erased, all idempotency keys have expired, and the node has compacted its files. */
export function findLeftovers({ name, kernel, disk }: SimulatedMachine, secret: string): Violation[] {
  const found: Violation[] = [];
  const { state, executor } = coreOf(kernel!);
  for (const path of new Set(filledCollections(kernel!, state)))
    found.push({ rule: `13: something is left in ${path}`, detail: name });
  for (const [key] of state.sorted === undefined ? [] : executor.sleepers.store.scan({ from: "", below: "\uffff" }))
    found.push({ rule: "13: something is left in the sorted files", detail: `${name}: ${JSON.stringify(key)}` });
  for (const file of disk.list(dataPath).filter((each) => /^(snapshot|sorted)/.test(each))) {
    // Reading a copy takes no simulated time, and meets no faults.
    const copy = disk.restart();
    const opened = copy.open(`${dataPath}/${file}`, "read");
    const bytes = Buffer.alloc(copy.size(opened));
    copy.read(opened, 0, bytes);
    const text = bytes.toString("latin1");
    const at = text.indexOf(`${secret}-`);
    if (at >= 0)
      found.push({
        rule: "13: a snapshot or a sorted file has erased data",
        detail: `${name}, ${file}: ${JSON.stringify(text.slice(at, at + 40))}`,
      });
  }
  return found;
}

function* filledCollections(kernel: object, state: object): Iterable<string> {
  const seen = new Set<unknown>([kernel, state]);
  const next: [object, string][] = [
    [state, "state"],
    [kernel, "kernel"],
  ];
  for (const [object, path] of next) {
    if (object instanceof Queue) {
      if (object.length > 0) yield path;
      continue;
    }
    const isCollection = object instanceof Map || object instanceof Set || Array.isArray(object);
    const children = isCollection ? Array.from(object.values(), (value) => ["*", value] as const) : fieldsOf(object);
    const filled = children.filter(([, value]) => value !== undefined);
    if (isCollection && filled.length > 0 && !fixedCollections.test(path)) yield path;
    else
      for (const [name, value] of filled) {
        if (
          typeof value !== "object" ||
          value === null ||
          ArrayBuffer.isView(value) ||
          (skippedFields.has(name) && !path.startsWith("state.peerCalls")) ||
          seen.has(value)
        )
          continue;
        seen.add(value);
        next.push([value, `${path}.${name}`]);
      }
  }
}

// ---- private fields, which only the debugger can read

const session = new Session();
session.connect();
const slot: { object?: object; values?: unknown[] } = {};
Object.assign(globalThis, { [Symbol.for("leftovers")]: slot });

/** A session within the process answers at once. */
function post(method: string, params: object): any {
  let answer: unknown;
  session.post(method, params, (error, result) => {
    answer = error ?? result;
  });
  if (answer instanceof Error) throw answer;
  return answer;
}

const slotExpression = 'globalThis[Symbol.for("leftovers")]';
const withoutPrivateFields = new WeakSet<object>([Object.prototype]);

function fieldsOf(object: object): (readonly [name: string, value: unknown])[] {
  const prototype = Object.getPrototypeOf(object) ?? Object.prototype;
  const described = Object.entries(Object.getOwnPropertyDescriptors(object));
  const own = described.map(([name, { value }]) => [name, value] as const);
  if (withoutPrivateFields.has(prototype)) return own;
  slot.object = object;
  const objectGroup = "leftovers";
  const { objectId } = post("Runtime.evaluate", { expression: `${slotExpression}.object`, objectGroup }).result;
  const { privateProperties = [] } = post("Runtime.getProperties", { objectId, ownProperties: true });
  if (privateProperties.length === 0) withoutPrivateFields.add(prototype);
  const fields: { name: string; value: { objectId: string } }[] = privateProperties.filter(
    ({ value }: any) => value?.type === "object" && value.objectId !== undefined,
  );
  post("Runtime.callFunctionOn", {
    objectId,
    functionDeclaration: `function (...values) { ${slotExpression}.values = values; }`,
    arguments: fields.map(({ value }) => ({ objectId: value.objectId })),
  });
  post("Runtime.releaseObjectGroup", { objectGroup });
  return [...own, ...fields.map(({ name }, index) => [name.slice(1), slot.values![index]] as const)];
}
