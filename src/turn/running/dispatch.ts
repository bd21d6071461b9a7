/**
 * Finds the handler for a request: which method is meant, whether the caller may call it, whether the arguments are
 * valid, and what its guard says. A refusal is an error outcome, and consumes the message. Nothing here runs the
 * handler or writes.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { MaceKenError } from "../../base/error.ts";
import type { Heap } from "../../heap/heap.ts";
import { type Addressed, requireMessageEntry } from "../../service/message-table.ts";
import { asyncSchema, invalidArgument, tooManyArguments, unreadableArguments } from "../../service/refusal-texts.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { declaredParameters } from "../../service/argument-types.ts";
import { findTypeIssue } from "../../service/type-check.ts";
import { classOfService, methodOf, type Handler } from "../../service/service-class.ts";
import { refuseThenable } from "./call-handler.ts";
import { isLockedOut } from "./exclusive.ts";
import type { NodeState, RequestMessage } from "../state/node-state.ts";
import { formatName } from "../../base/service-key.ts";
import { currentTurn } from "../../service/turn-context.ts";
import type { RunningCode } from "../current/running-code.ts";

export type Dispatch =
  | {
      readonly kind: "run";
      readonly service: object;
      readonly handler: Handler;
      readonly args: readonly unknown[];
      readonly isReadOnly: boolean;
    }
  | { readonly kind: "defer"; readonly service: object; readonly isLocked?: true }
  | { readonly kind: "drop" };

/** `service`: the one that the request is for, if there is one. Throws MaceKenError for what is refused. */
export function dispatch(state: NodeState, heap: Heap, request: RequestMessage, service: object | undefined): Dispatch {
  const entry = requireMessageEntry(request, service);
  const type = classOfService(service!);
  requireReadable(request);
  const args = entry.args === undefined ? checkTypes(type, request) : validate(entry.args, request);
  if (entry.guard !== undefined && !holds(heap, entry.guard, service!, request)) {
    if (entry.otherwise === "drop") return { kind: "drop" };
    if (entry.otherwise === "defer") return { kind: "defer", service: service! };
    throw guarded(request);
  }
  if (type.exclusive !== undefined && isLockedOut(state, type, request.service, request.method))
    return { kind: "defer", service: service!, isLocked: true };
  const handler = methodOf(service!, request.method)!;
  return { kind: "run", service: service!, handler, args, isReadOnly: entry.readOnly === true };
}

/** Errors: MK_ARGUMENTS_INVALID. */
export function requireReadable(request: RequestMessage): void {
  if (request.refused !== undefined) throw unreadableArguments(request, request.refused);
}

export function guarded({ service, method }: Addressed): MaceKenError {
  const message = `${formatName(service)}.${method} is not accepted in the service's current state`;
  return new MaceKenError("MK_GUARDED", message);
}

/** Whether the error says that there is no such message. */
export function isUnknown({ code }: MaceKenError): boolean {
  return code === "MK_SERVICE_UNKNOWN" || code === "MK_METHOD_UNKNOWN";
}

function holds(heap: Heap, guard: (service: never) => unknown, service: object, request: RequestMessage): boolean {
  const what = `the guard of ${request.service}.${request.method}`;
  const answer = withoutWrites(heap, () => guard(service as never), what);
  // A promise is always truthy, so the guard would always hold.
  refuseThenable(answer, what);
  return Boolean(answer);
}

/** Only calls from outside are checked. TypeScript has checked those of services. */
function checkTypes(type: ServiceClass, request: RequestMessage): readonly unknown[] {
  const { kind } = request.sender;
  const declared = kind === "http" || kind === "client" ? declaredParameters(type, request.method) : undefined;
  let { args } = request;
  if (declared === undefined) return args;
  const { items, rest } = declared;
  if (rest === undefined && args.length > items.length) throw tooManyArguments(request, items.length, args.length);
  for (let i = 0; i < Math.max(items.length, args.length); i++) {
    const issue = findTypeIssue(items[i] ?? rest!, args[i]);
    if (issue === undefined) continue;
    // JSON has no undefined, so null stands for an optional argument that is left out.
    if (args[i] !== null || findTypeIssue(items[i] ?? rest!, undefined) !== undefined)
      throw invalid(request, i, [issue]);
    if (args === request.args) args = [...args];
    (args as unknown[])[i] = undefined;
  }
  return args;
}

function validate(schemas: readonly StandardSchemaV1[], request: RequestMessage): readonly unknown[] {
  if (request.args.length > schemas.length) throw tooManyArguments(request, schemas.length, request.args.length);
  const args: unknown[] = [];
  for (let i = 0; i < schemas.length; i++) {
    const result = schemas[i]!["~standard"].validate(request.args[i]);
    if (isThenable(result)) {
      // Some libraries (zod) return a rejected promise when a schema throws.
      result.then(undefined, () => {});
      throw asyncSchema(request, i);
    }
    if (result.issues !== undefined) throw invalid(request, i, result.issues);
    args.push(result.value);
  }
  // Trailing arguments that were not given stay absent, so that default values apply.
  while (args.length > request.args.length && args[args.length - 1] === undefined) args.pop();
  return args;
}

/** Also true for promises of other realms and of libraries. */
function isThenable(result: object): result is PromiseLike<unknown> {
  return typeof (result as { then?: unknown }).then === "function";
}

function invalid(request: RequestMessage, index: number, issues: readonly StandardSchemaV1.Issue[]): MaceKenError {
  // Not with `map`: ArkType has its own classes of arrays, which a message cannot carry.
  const found = Array.from(issues, (issue) => ({
    argument: index,
    path: Array.from(issue.path ?? [], (piece) => String(typeof piece === "object" ? piece.key : piece)),
    message: issue.message,
  }));
  const shown = found.slice(0, maxShownIssues).map(formatIssue);
  if (found.length > shown.length) shown.push(`and ${found.length - shown.length} more`);
  const reasons = shown.join("; ") || "invalid";
  return invalidArgument(request, index, reasons, found);
}

const maxShownIssues = 5;
const maxShownPathLength = 100;

/** Puts the property in front, because most libraries leave it out of their message. The caller may have chosen its name. */
function formatIssue({ path, message }: { readonly path: readonly string[]; readonly message: string }): string {
  if (path.length === 0) return message;
  const whole = path.join(".");
  const shown = whole.length > maxShownPathLength ? `${whole.slice(0, maxShownPathLength)}…` : whole;
  return `${JSON.stringify(shown)}: ${message}`;
}

/** Runs code that may only read; a write in it is an error. */
export function withoutWrites<T>(heap: Heap, read: () => T, what: string): T {
  const before = heap.dirtyCount;
  const turn = currentTurn() as { readonly code: Readonly<RunningCode> } | undefined;
  const value = turn === undefined ? read() : turn.code.within("pureCode", what, read);
  if (heap.dirtyCount !== before) throw new MaceKenError("MK_GUARD_WROTE", `${what} wrote to the heap`);
  return value;
}
