/**
 * Reports mistakes in a declared world. Its functions (properties, effects, clients) run deep inside the simulator and
 * the model checker, so an error that one of them throws is reported with its name. If the cause is a service that is
 * not there yet, the error says so.
 */
import type { Address } from "../../base/address.ts";
import { AssertionFailure } from "../../base/assert.ts";
import { attempt, MaceKenError, nameAndMessageOf } from "../../base/error.ts";
import type { SequentialModel } from "./linearizability.ts";
import type { AnyProperty, WorldView } from "./world-definition.ts";

export function invalidWorld(
  what: string,
  options: { readonly remedy?: string; readonly cause?: unknown } = {},
): MaceKenError {
  return new MaceKenError("MK_WORLD_INVALID", `the world is invalid: ${what}`, options);
}

/**
 * Runs a function of a world, which messages call `what`. Errors: MK_WORLD_INVALID when it throws; MaceKen's own errors
 * stay as they are.
 */
export function runDeclared<T>(what: string, run: () => T, why?: () => Reason | undefined): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof MaceKenError || error instanceof AssertionFailure) throw error;
    const { because, remedy } = (error instanceof TypeError ? why?.() : undefined) ?? {};
    throw invalidWorld(`${what} threw ${nameAndMessageOf(error)}${because === undefined ? "" : `; ${because}`}`, {
      cause: error,
      remedy: remedy ?? "Correct the function: the error is its own.",
    });
  }
}

interface Reason {
  readonly because: string;
  readonly remedy: string;
}

/** Wraps a function of a view, so that its errors name it as `what`. */
export function namedReader<T>(what: string, read: (view: WorldView) => T): (view: WorldView) => T {
  return (view) =>
    runDeclared(
      what,
      () => requireSynchronous(what, read(view)),
      () => absentIn(view, read),
    );
}

function requireSynchronous<T>(what: string, result: T): T {
  if (!(result instanceof Promise)) return result;
  result.catch(() => {});
  throw invalidWorld(`${what} returns a promise`, {
    remedy: "Remove `async`: it reads one state, and waits for nothing.",
  });
}

/** Runs the function again, to find out whether the last service that it asked for is missing. */
function absentIn(view: WorldView, read: (view: WorldView) => unknown): Reason | undefined {
  let absent: Reason | undefined;
  const watched: WorldView = {
    nodes: view.nodes,
    service<T>(address: Address, ...key: string[]): T | undefined {
      const found = view.service<T>(address, ...key);
      const node = address.slice(0, address.indexOf("/"));
      absent =
        found === undefined
          ? {
              because: `there is no ${[address, ...key].join("/")} at this time, because ${node} has departed, or has no service for this key yet`,
              remedy: `Write \`?.\` instead of \`!.\` after service("${address}"), and say what holds without it.`,
            }
          : undefined;
      return found;
    },
    services<T>(name: string): readonly T[] {
      const found = view.services<T>(name);
      absent =
        found.length === 0
          ? {
              because: `services("${name}") is empty at this time, because its nodes have departed, or have no service for this key yet`,
              remedy: `Say what holds while services("${name}") is empty.`,
            }
          : undefined;
      return found;
    },
    get messages() {
      return view.messages;
    },
    answers: (client) => view.answers(client),
    get isQuiet() {
      return view.isQuiet;
    },
  };
  // The function is expected to throw again.
  attempt(() => read(watched));
  return absent;
}

/** Wraps the functions of a property, so that their errors name the property. */
export function namedProperty(property: AnyProperty): AnyProperty {
  const what = `the property ${JSON.stringify(property.name)}`;
  switch (property.kind) {
    case "linearizable":
      return { ...property, model: namedModel(what, property.model) };
    case "step":
      return {
        ...property,
        read: namedReader(what, property.read),
        holds: (before, after) => runDeclared(what, () => property.holds(before, after)),
      };
    case "leadsTo":
      return { ...property, from: namedReader(what, property.from), holds: namedReader(what, property.holds) };
    default:
      return { ...property, holds: namedReader(what, property.holds) };
  }
}

/** The model's `calls` are not wrapped, because their errors are compared with those of the services. */
function namedModel(what: string, model: SequentialModel): SequentialModel {
  const { calls, part, service } = model;
  return {
    calls,
    start: () => runDeclared(what, () => model.start()),
    ...(part === undefined ? {} : { part: (...args) => runDeclared(what, () => part.apply(model, args)) }),
    ...(service === undefined ? {} : { service }),
  };
}
