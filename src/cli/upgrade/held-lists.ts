/** Finds the suspended functions that hold a group of a list, or loop over its pages: for `maceken upgrade --dry-run`. */
import { type CallFrame, frameFields } from "../../async/call-frame.ts";
import { describeFrame, isSuspended } from "../../async/suspended-calls.ts";
import { canHaveChildren, visitChildren } from "../../heap/classes/children.ts";
import type { AppDefinition } from "../../service/app.ts";
import { groupIn, type ListGroup } from "../../lists/list-group.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { allServices } from "../../turn/state/service-table.ts";
import { reachableFrom } from "../../turn/work/key-of-work.ts";

/** A variable may lead to much of the state, so the search takes only the first values of nearby arrays and plain objects. */
const maxSearch = { depth: 2, values: 20 } as const;

export interface HeldList {
  /** `Org.billAll` */
  readonly function: string;
  readonly list: string;
  /** The new version has no such list, or has it for other readers. */
  readonly isRemoved: boolean;
  /** How many calls of the function hold the list. */
  count: number;
}

export class HeldLists {
  readonly #app: AppDefinition;
  readonly #found = new Map<string, HeldList>();

  constructor(app: AppDefinition) {
    this.#app = app;
  }

  get all(): HeldList[] {
    return [...this.#found.values()];
  }

  /** Call it before the first turn, while the state has the lists of the old version. */
  addAwake(state: NodeState): void {
    if (state.lists === undefined) return;
    // No table has a call that nobody awaits and that waits for an event, so the whole state is searched.
    const roots: object[] = [state];
    for (const [, service] of allServices(state))
      visitChildren(service, (child) => {
        if (canHaveChildren(child)) roots.push(child);
      });
    for (const object of reachableFrom(state, roots)) this.add(object);
  }

  /** Ignores any object that is not the frame of a suspended function. */
  add(frame: object): void {
    if (!Object.hasOwn(frame, "$at") || !isSuspended(frame)) return;
    const variables = Object.entries(frame).filter(([name]) => !frameFields.has(name));
    const groups = variables.flatMap(([, value]) => groupsIn(value, maxSearch.depth));
    for (const [list, { owner }] of new Map(groups.map((group) => [group.list, group]))) {
      const { title } = describeFrame(frame as CallFrame);
      const isRemoved = this.#app.kinds.lists.get(list)?.isGlobal !== (owner === null);
      this.#found.getOrInsert(`${title} ${list}`, { function: title, list, isRemoved, count: 0 }).count++;
    }
  }
}

function groupsIn(value: unknown, depth: number): ListGroup[] {
  const group = groupIn(value);
  if (group !== undefined) return [group];
  if (depth === 0 || typeof value !== "object" || value === null) return [];
  const isPlain = Object.getPrototypeOf(value) === Object.prototype;
  const values: unknown[] = Array.isArray(value) ? value : isPlain ? Object.values(value) : [];
  return values.slice(0, maxSearch.values).flatMap((each) => groupsIn(each, depth - 1));
}

/** `Org.billAll (3 times) holds members.all: …` */
export function formatHeldList({ function: title, list, isRemoved, count }: HeldList): string {
  const fate = isRemoved
    ? "which is removed: the call fails when it reads the list again"
    : "which is rebuilt: if that moves rows, a loop over its pages fails";
  return `${title}${count === 1 ? "" : ` (${count} times)`} holds ${list}, ${fate}`;
}
