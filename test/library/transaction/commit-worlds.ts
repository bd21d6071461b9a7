/** Worlds of two-phase commit: nodes with accounts, clients that move money among them, verdicts that fall at any time; and what must hold. */
import { app, ref } from "maceken";
import { always, call, world, type ClientCall, type Property, type WorldView } from "maceken/check";
import { TwoPhaseCommit, type TwoPhaseCommitApi } from "maceken/services";
import { script, Scripted } from "../../lib/services.ts";
import { Verdicts } from "../tree/verdicts.ts";
import { Accounts, type Change } from "./accounts.ts";

export interface CommitWorldOptions {
  /** By node, its accounts. */
  readonly accounts: Readonly<Record<string, Readonly<Record<string, number>>>>;
  /** By client, on which node it wants what. */
  readonly moves: Readonly<Record<string, { readonly at: string; readonly changes: readonly Change[] }>>;
  readonly locking?: boolean;
  readonly decideWithinMs?: number;
  readonly others?: Readonly<Record<string, readonly ClientCall[]>>;
  /** Of a world that comes to an end. Default: whenever nothing can happen any more. */
  readonly inTheEnd?: (name: string, holds: Property["holds"]) => Property;
}

export const whenQuiet = (name: string, holds: Property["holds"]): Property =>
  always(name, (view) => !view.isQuiet || holds(view));

export const gone = (at: string, node: string): ClientCall => call<Verdicts>(`${at}/verdicts`).gone(node);
const total = (balances: Iterable<number>): number => [...balances].reduce((sum, cents) => sum + cents, 0);
const balancesOf = (view: WorldView): Map<string, number> =>
  new Map(
    view
      .services<Accounts>("accounts")
      .flatMap(({ balances, node }) =>
        [...balances].map(([name, cents]): [string, number] => [`${node}/${name}`, cents]),
      ),
  );

/** What is there must be what the answers say: every change of a move that was made, and none of one that was not. */
function isAsAnswered(view: WorldView, { accounts, moves }: CommitWorldOptions): boolean | string {
  const expected = new Map(
    Object.entries(accounts).flatMap(([node, own]) =>
      Object.entries(own).map(([name, cents]): [string, number] => [`${node}/${name}`, cents]),
    ),
  );
  for (const [client, { changes }] of Object.entries(moves)) {
    const [answer] = view.answers(client);
    if (answer?.ok !== true) return `${client} was told ${answer === undefined ? "nothing" : answer.error!.message}`;
    if (answer.value === "moved")
      for (const [account, cents] of changes) expected.set(account, expected.get(account)! + cents);
  }
  const found = balancesOf(view);
  const wrong = [...expected].find(([account, cents]) => found.get(account) !== cents);
  return wrong === undefined || `${wrong[0]} has ${found.get(wrong[0])}, and the answers say ${wrong[1]}`;
}

export function commitWorld(options: CommitWorldOptions) {
  const { accounts, moves, locking = false, decideWithinMs = Infinity, others = {}, inTheEnd = whenQuiet } = options;
  const money = total(Object.values(accounts).flatMap((own) => Object.values(own)));
  return world({
    nodes: Object.fromEntries(
      Object.entries(accounts).map(([node, own]) => [
        node,
        app({ version: 1 })
          .service("verdicts", () => new Verdicts())
          .service("transactions", ({ verdicts }) => new TwoPhaseCommit({ decideWithinMs, detector: verdicts }))
          .service("accounts", ({ transactions }) => new Accounts(transactions, own, { locking })),
      ]),
    ),
    clients: {
      ...Object.fromEntries(
        Object.entries(moves).map(([client, { at, changes }]) => [
          client,
          [call<Accounts>(`${at}/accounts`).move(changes)],
        ]),
      ),
      ...others,
    },
    properties: [
      // What is only locked is taken when it is committed, and may arrive before it leaves.
      ...(locking ? [] : [always("no money is made", (view) => total(balancesOf(view).values()) <= money)]),
      inTheEnd("all or nothing of each move has happened, as its client was told", (view) =>
        isAsAnswered(view, options),
      ),
      inTheEnd(
        "nothing is locked or undecided",
        (view) =>
          view.services<TwoPhaseCommit>("transactions").every(({ isIdle }) => isIdle) &&
          view.services<Accounts>("accounts").every(({ prepared }) => prepared === 0),
      ),
    ],
  });
}

/** Coordinates as far as it is told, and is never heard of again. */
const begin = script(({ turn, onOutcome }, asked: readonly string[], told) => {
  for (const node of asked) {
    const request = { user: "accounts", request: ["a", node === "n1" ? -1 : 1] };
    turn.when(transactionsAt(node).prepare("lost/1", [request], ["n1", "n2", "n3"], false, 1), onOutcome, onVote, told);
  }
});
const onVote = script((self, { ok }, told) => {
  if (ok && ++self.kept === 3) for (const node of told) transactionsAt(node).commit("lost/1");
});
const transactionsAt = (node: string) => ref<TwoPhaseCommitApi>(`${node}/transactions`);

/** A coordinator that is lost in the middle; the others learn it at any time. `decides`: an operator does, at the first node, when nothing else happens. */
export function lostWorld(asked: readonly string[], committed: readonly string[], decides?: "committed" | "aborted") {
  const nodes = ["n1", "n2", "n3"];
  const member = app({ version: 1 })
    .service("verdicts", () => new Verdicts())
    .service("transactions", ({ verdicts }) => new TwoPhaseCommit({ detector: verdicts }))
    .service("accounts", ({ transactions }) => new Accounts(transactions, { a: 1 }));
  return world({
    nodes: {
      lost: app({ version: 1 }).service("transactions", () => new Scripted(0)),
      ...Object.fromEntries(nodes.map((node) => [node, member])),
    },
    clients: {
      begins: [call<Scripted>("lost/transactions").run(begin, asked, committed)],
      ...Object.fromEntries(asked.map((node) => [node, [gone(node, "lost")]])),
      ...(decides === undefined
        ? {}
        : { operator: [call<TwoPhaseCommit>("n1/transactions").decide("lost/1", decides)] }),
    },
    properties: [
      whenQuiet("all have decided the same, and nobody waits", (view) => {
        const found = view
          .services<Accounts>("accounts")
          .map(({ balances, prepared }) => (prepared > 0 ? "waits" : balances.get("a")))
          .join();
        // The operator came too early, and was told so.
        const isRefused = decides !== undefined && view.answers("operator")[0]?.ok !== true;
        return (
          found === "1,1,1" ||
          (asked.length === 3 && found === "0,2,2") ||
          (isRefused && found === "waits,waits,waits") ||
          found
        );
      }),
    ],
  });
}
