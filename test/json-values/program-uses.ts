/** What a program does with a value: in calls of its node, in handlers, in effects and in hooks. */
import {
  finalCall,
  MaceKenError,
  nodeOf,
  peer,
  peerKeys,
  ref,
  Rejection,
  searchWords,
  serviceOf,
  select,
} from "#maceken/index.js";
import { chosen, Item, Org } from "./app.ts";
import type { TriedNode } from "./trial.ts";
import type { Use, Uses } from "./values.ts";

const clientOf = ({ node }: TriedNode, service: unknown, options?: unknown): any =>
  node.client(service as string, options as never);

export const clientUses: Uses<TriedNode> = {
  "the service of node.client": (value, tried) => clientOf(tried, value).keep(1),
  "the service of node.client, with an idempotency key": (value, tried) =>
    clientOf(tried, value, { idempotencyKey: crypto.randomUUID() }).keep(1),
  "the first parameter of a key": (value, tried) => clientOf(tried, "items")(value, "1").keep(1),
  "the second parameter of a key": (value, tried) => clientOf(tried, "items")("a", value).keep(1),
  "the name of a method": (value, tried) => typeof value === "string" && clientOf(tried, "named")[value](),
  "an argument": (value, tried) => clientOf(tried, "ann").keep(value),
  "an argument, with an idempotency key": (value, tried) =>
    clientOf(tried, "ann", { idempotencyKey: crypto.randomUUID() }).keep(value),
  "the options of node.client": (value, tried) => clientOf(tried, "named", value).keep(1),
  idempotencyKey: (value, tried) => clientOf(tried, "ann", { idempotencyKey: value }).keep(1),
  user: (value, tried) => clientOf(tried, "ann", { user: value, idempotencyKey: "k" }).keep(1),
  "the id of a user": (value, tried) => clientOf(tried, "ann", { user: { id: value }, idempotencyKey: "k" }).keep(1),
  "a field of a user": (value, tried) => clientOf(tried, "ann", { user: { id: "a", value } }).keep(1),
};

/** A use in a handler of `orgs/a`. An error without a code would reach the caller as MK_HANDLER_FAILED, and is thrown as it was. */
function inTurn(use: (value: any, service: any) => unknown, isOwnError = false): Use<TriedNode> {
  return async (_, tried) => {
    let uncoded: unknown;
    chosen.inTurn = (value, service) => {
      try {
        return use(value, service);
      } catch (error) {
        if (!isOwnError && !(error instanceof MaceKenError) && !(error instanceof Rejection)) uncoded = error;
        throw error;
      }
    };
    await clientOf(
      tried,
      "orgs",
    )("a")
      .use()
      .catch((error: unknown) => Promise.reject(uncoded ?? error));
    // The messages and timers of the turn run before this call.
    await clientOf(tried, "orgs")("a").keep();
  };
}

/** A periodic timer that ends when it first fires. */
const every = (period: (value: any) => unknown): Use<TriedNode> =>
  inTurn((value, service) => {
    const timer = service.turn.every(service.ignore, period(value));
    service.turn.schedule(service.stopTimer, 5, timer);
  });

const anyRef = ref as (...args: unknown[]) => any;
const rows = (): any => (Item.lists.all as any)("g");

const bounds = ["from", "below", "after", "limit", "reverse"].flatMap((name) => [
  [`${name} of a page`, inTurn((value) => rows().page({ [name]: value }))],
  [`${name} of pages`, inTurn((value, service) => service.readPages(rows().pages({ [name]: value })))],
]);

export const turnUses: Uses<TriedNode> = {
  "an answer": inTurn((value) => ({ value })),
  "the whole answer": inTurn((value) => value),
  "a field": inTurn((value, service) => service.keep(value) && undefined),
  "a thrown value": inTurn((value) => {
    throw value;
  }, true),
  "the message of a Rejection": inTurn((value) => {
    throw Object.assign(new Rejection("no"), { message: value });
  }),
  "the details of a Rejection": inTurn((value) => {
    throw new Rejection("no", value);
  }),
  "the code of a Rejection": inTurn((value) => {
    throw new Rejection("no", { code: value });
  }),
  "the address of a ref": inTurn((value) => void anyRef(value).keep(1)),
  "the node of a ref": inTurn((value) => void anyRef(value, "ann").keep(1)),
  "the key of a ref": inTurn((value) => void anyRef("here", value).keep(1)),
  "a parameter of a ref": inTurn((value) => void anyRef(Org, value).keep(1)),
  "the method of a ref": inTurn((value) => typeof value === "string" && void anyRef("here/ann")[value]?.(1)),
  "the method of a ref to a peer": inTurn((value) => typeof value === "string" && void anyRef("absent/a")[value]?.()),
  "an argument of a message": inTurn((value) => anyRef("here/ann").keep(value)),
  "an argument of a message to a peer": inTurn((value) => void anyRef("absent/ann").keep(value)),
  "the node of peer": inTurn((value) => void (peer(value) as any).named.keep(1)),
  "the node of peerKeys": inTurn((value) => void (peerKeys(value) as any).orgs("b").keep(1)),
  "a parameter of peerKeys": inTurn((value) => void (peerKeys("here") as any).orgs(value).keep(1)),
  nodeOf: inTurn((value) => nodeOf(value)),
  serviceOf: inTurn((value) => serviceOf(value)),
  finalCall: inTurn((value) => finalCall(value)),
  choose: inTurn((value, { turn }) => void turn.choose(value)),
  "the message of a note": inTurn((value, { turn }) => turn.log.warn(value)),
  "the fields of a note": inTurn((value, { turn }) => turn.log.warn("a", value)),
  "a field of a note": inTurn((value, { turn }) => turn.log.warn("a", { value, stack: value, remedy: value })),
  "the reply of when": inTurn((value, service) => service.turn.when(value, service.ignore)),
  "the context of when": inTurn((value, service) =>
    service.turn.when(service.turn.outside("echo"), service.ignore, value),
  ),
  "the method of a timer": inTurn((value, { turn }) => void turn.schedule(value, 0)),
  "the delay of a timer": inTurn((value, service) => void service.turn.schedule(service.ignore, value)),
  "an argument of a timer": inTurn((value, service) => void service.turn.schedule(service.ignore, "1 d", value)),
  "the period of a timer": every((value) => value),
  periodMs: every((value) => ({ periodMs: value })),
  "the name of a timer": every((value) => ({ periodMs: "1 d", name: value })),
  cron: every((value) => ({ cron: value })),
  timeZone: every((value) => ({ cron: "0 0 * * *", timeZone: value })),
  sleep: inTurn((value, { turn }) => void turn.sleep(value)),
  "the delay of within": inTurn((value, { turn }) => void turn.within(value, turn.outside("echo"))),
  "the reply of within": inTurn((value, { turn }) => void turn.within(1, value)),
  "an argument of send": inTurn((value, service) => service.turn.send(service.keep, value)),
  "the value of a deferred reply": inTurn((value, { turn }) => turn.event().resolve(value)),
  "the error of a deferred reply": inTurn((value, { turn }) => turn.event().reject(value)),
  "the value of an event": inTurn((value, service) => service.keep(service.turn.event()).resolve(value)),
  "the error of an event": inTurn((value, service) => {
    const event = service.turn.event();
    service.turn.when(event, service.ignore);
    event.reject(value);
  }),
  "the call of cancel": inTurn((value, { turn }) => turn.cancel(value)),
  "the reason of cancel": inTurn((value, service) => service.turn.cancel(service.wait(), value)),
  "the name of an effect": inTurn((value, { turn }) => turn.outside(value)),
  "the option effect": inTurn((value, { turn }) => turn.outside({ effect: value })),
  "the idempotency key of an effect": inTurn((value, { turn }) =>
    turn.outside({ effect: "echo", idempotencyKey: value }),
  ),
  "an argument of an effect": inTurn((value, { turn }) => turn.outside("echo", value)),
  "the group of a list": inTurn((value) => (Item.lists.all as any)(value).count()),
  "the bounds of a page": inTurn((value) => rows().page(value)),
  "the rows of a selection": inTurn((value) => select(value).count()),
  "the filter of a selection": inTurn((value) => select(rows(), value).count()),
  "the search of a selection": inTurn((value) => select(rows(), { search: value }).best()),
  "the bounds of a selection's page": inTurn((value) => select(rows()).page(value)),
  "the text of searchWords": inTurn((value) => searchWords(value)),
  "the label of a sum": inTurn((value) => select(rows()).sumBy(() => value)),
  ...Object.fromEntries(bounds),
};

function listed(entry: (value: any) => unknown): Use<TriedNode> {
  return (_, tried, text) => {
    chosen.listed = entry;
    return clientOf(tried, "items")("a", String(text.length)).keep(Math.random());
  };
}

function inEffect(use: (value: any) => unknown, method: "effect" | "loop"): Use<TriedNode> {
  return (_, tried) => {
    chosen.inEffect = use;
    return clientOf(tried, "ann")[method]("chosen");
  };
}

const fail = (thrown: unknown): never => {
  throw thrown;
};

const outcomes: Readonly<Record<string, (value: any) => unknown>> = {
  "the value": (value) => value,
  "the thrown value": fail,
  "the message of an error": (value) => fail(Object.assign(new Error(), { message: value })),
  "the stack and cause of an error": (value) => fail(Object.assign(new Error(), { stack: value, cause: value })),
  "the details of a Rejection": (value) => fail(new Rejection("no", value)),
  "the message of a Rejection": (value) => fail(Object.assign(new Rejection("no"), { message: value })),
};

export const hookUses: Uses<TriedNode> = {
  "the entry of a list": listed((value) => value),
  "the group of a row": listed((value) => ({ group: value, row: 1 })),
  "a value in the group of a row": listed((value) => ({ group: [value], row: 1 })),
  "the order of a row": listed((value) => ({ order: value, row: 1 })),
  "the text of a row": listed((value) => ({ text: value, row: 1 })),
  "a row": listed((value) => ({ row: value })),
  "the key of perKey": (_, tried) => clientOf(tried, "ann").effect("perKey"),
  // A long pause is what the error asks for, so only the first try is waited for.
  retryAfterMs: (value, tried) =>
    new Promise<void>((resolve) => {
      chosen.inEffect = () => {
        setImmediate(resolve);
        fail({ retryAfterMs: value });
      };
      clientOf(tried, "ann")
        .effect("chosen")
        .catch(() => {});
    }),
  ...Object.fromEntries(
    Object.entries(outcomes).flatMap(([name, use]) => [
      [`${name} of an effect`, inEffect(use, "effect")],
      [`${name} of an effect that yields`, inEffect(use, "loop")],
    ]),
  ),
};
