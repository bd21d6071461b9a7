/** `maceken inspect` for a node in parts: asks the part that has the service of a path, or joins the lists of services of all parts. */
import { MaceKenError } from "../../base/error.ts";
import { partOfName } from "../../base/part.ts";
import type { ControlRequest } from "../../node/operators/control-commands.ts";
import type { Inspection } from "../../observe/state/inspect.ts";
import { merged } from "../../observe/state/merged.ts";
import type { FirstOf, PendingReport } from "../../observe/state/pending.ts";
import { type ContainerView, defaultBounds } from "../../observe/words/view.ts";
import { inPart } from "../command/each-part.ts";
import type { NodeAnswer } from "./ask.ts";
import type { AskedNode } from "./asked-node.ts";

type InspectRequest = Extract<ControlRequest, { readonly command: "inspect" }>;

export function inspectParts(node: AskedNode, request: InspectRequest, app?: string): Promise<NodeAnswer<Inspection>> {
  return request.path === "" ? allServicesOf(node, request, app) : oneService(node, request, app);
}

/** Names may contain dots, and the longest one that fits is meant. It is in the part of its key, or named and in part 0. */
async function oneService(
  { parts }: AskedNode,
  request: InspectRequest,
  app: string | undefined,
): Promise<NodeAnswer<Inspection & { readonly part: number }>> {
  const words = request.path.split("[")[0]!.split(".");
  const names = words.map((_, i) => words.slice(0, words.length - i).join("."));
  const found = new Map<number, NodeAnswer<Inspection> | MaceKenError>();
  for (const name of names)
    for (const part of [partOfName(name, parts.length), 0]) {
      const result = found.get(part) ?? (await parts[part]!.ask<Inspection>(request, app).catch(ifUnknown(part)));
      found.set(part, result);
      if (!(result instanceof MaceKenError)) {
        if (result.answer.service === name) return { ...result, answer: { ...result.answer, part } };
      } else if (detailsOf(result).service === name) throw result;
    }
  const near = [...found.values()].map((error) => detailsOf(error as MaceKenError).near).find(Boolean) ?? null;
  const hint = near === null ? "" : `; did you mean ${near}?`;
  throw new MaceKenError("MK_PATH_UNKNOWN", `there is no service ${JSON.stringify(words[0])}${hint}`, {
    details: { near },
  });
}

function ifUnknown(part: number): (error: unknown) => MaceKenError {
  return (error) => {
    if (error instanceof MaceKenError && error.code === "MK_PATH_UNKNOWN") return error;
    throw inPart(part, error);
  };
}

function detailsOf({ details }: MaceKenError): { readonly service?: string; readonly near?: string | null } {
  return details ?? {};
}

async function allServicesOf(node: AskedNode, request: InspectRequest, app?: string): Promise<NodeAnswer<Inspection>> {
  const most = request.items ?? defaultBounds.items;
  const all = await node.each(async ({ ask, index }) => {
    const asked = await ask<Inspection>(request, app);
    const { pending } = asked.answer;
    if (pending?.suspended === undefined) return asked;
    const suspended = { ...pending.suspended, first: pending.suspended.first.map((text) => `${index}/${text}`) };
    return { ...asked, answer: { ...asked.answer, pending: { ...pending, suspended } } };
  });
  const firstOf = <T>(lists: FirstOf<T>[], order?: (a: T, b: T) => number): FirstOf<T> => {
    const first = lists.flatMap((list) => list.first);
    return { count: merged(lists).count, first: (order === undefined ? first : first.sort(order)).slice(0, most) };
  };
  const pending = (reports: PendingReport[]): PendingReport =>
    merged(reports, {
      timers: (lists) => firstOf(lists, (a, b) => Date.parse(a.dueAt) - Date.parse(b.dueAt)),
      waiting: firstOf,
      suspended: firstOf,
      toItself: firstOf,
      deferred: firstOf,
      effects: firstOf,
    });
  const view = (views: unknown[]): ContainerView => {
    const { size = 0, fields: joined = [] } = merged(views as ContainerView[]);
    // Part 0 comes first, and shows all named services.
    const fields = joined.slice(0, Math.max(most, (views[0] as ContainerView).fields!.length));
    return { $: "object", size, fields, ...(size > fields.length ? { more: size - fields.length } : {}) };
  };
  const isEverywhere = (values: boolean[]): boolean => !values.includes(false);
  return merged(all, {
    running: isEverywhere,
    answer: (answers) => merged(answers, { view, pending, measured: isEverywhere }),
  });
}
