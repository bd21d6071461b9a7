/** Worlds of Scribe for the model checker, over an overlay whose ways are said: members that join and leave, a new root, nodes that fall; and what must hold. */
import { app, ref, type Messages } from "maceken";
import { always, call, eventuallyAlways, world, type ClientCall, type WorldView } from "maceken/check";
import { Scribe, Summaries, summaryOf, type Key, type ScribeApi } from "maceken/services";
import { Scripted } from "../../lib/services.ts";
import { TreePlace } from "#maceken/library/tree/tree.js";
import { groupProblem, heardProblem } from "./group-properties.ts";
import { Listener } from "./listener.ts";
import { TableOverlay } from "./table-overlay.ts";
import { errs, fell, Verdicts } from "./verdicts.ts";

export interface GroupWorldOptions {
  /** Of `n0`, `n1` and so on: the next on the way to the root, which has none. */
  readonly ways: readonly (number | null)[];
  /** Nodes with a member that joins at some time. */
  readonly joins: readonly number[];
  readonly leaves?: readonly number[];
  /** Who sends, and how many messages. */
  readonly sends?: readonly (readonly [node: number, count: number])[];
  /** Ways that change, one after the other. */
  readonly changes?: readonly (readonly [node: number, next: number | null])[];
  readonly falls?: readonly number[];
  /** The first takes the second for gone, and takes it back. */
  readonly errors?: readonly (readonly [number, number])[];
  /** Nodes try again to find a parent, until so many links have been drawn. */
  readonly tries?: number;
  /** Members are counted at the root of their tree. */
  readonly counts?: boolean;
}

const group = "news";
const whileUp = { guard: ({ hasFallen }: { hasFallen: boolean }) => !hasFallen, otherwise: "drop" } as const;

class MortalScribe extends Scribe {
  static override readonly messages: Messages<MortalScribe, ScribeApi & Pick<MortalScribe, "fall">> = {
    ...Scribe.messages,
    adopted: whileUp,
    moved: whileUp,
    left: whileUp,
    dropped: whileUp,
    spread: whileUp,
    fall: true,
  };
  hasFallen = false;

  get tries(): number {
    return this.drawn;
  }

  fall() {
    this.hasFallen = true;
    ref<Scripted>("judge/judge").run(fell, this.node);
  }

  /** The overlay's ways still lead through this node. */
  override forward(key: Key, message: unknown): boolean {
    return this.hasFallen || super.forward(key, message);
  }
}

export function groupWorld({
  ways,
  joins,
  leaves = [],
  sends = [],
  changes = [],
  falls = [],
  errors = [],
  tries = 0,
  counts = false,
}: GroupWorldOptions) {
  const names = ways.map((_, at) => `n${at}`);
  const nameOf = (at: number | null): string | null => (at === null ? null : names[at]!);
  const living = (view: WorldView): readonly MortalScribe[] =>
    view.services<MortalScribe>("scribe").filter(({ hasFallen }) => !hasFallen);
  const inTheEnd = (view: WorldView): string | true => {
    const problem = groupProblem(living(view), group);
    if (problem !== true) return problem;
    const root = living(view).find(({ groups }) => groups.get(group)?.place.isRoot === true);
    if (counts && root !== undefined) {
      const count = view.service<Summaries>(`${root.node}/sum`)!.total?.count;
      if (count !== joins.length) return `${count} members are counted`;
    }
    for (const { node } of living(view)) {
      const listener = view.service<Listener>(`${node}/listener`)!;
      for (const [sender, count] of sends) {
        if (leaves.includes(Number(node.slice(1))) || (listener.heard.get(`${group} n${sender}`) ?? []).length === 0)
          continue;
        const problem = heardProblem(listener, group, `n${sender}`, count);
        if (problem !== true) return `${node}: ${problem}`;
      }
    }
    return true;
  };
  const clients: Record<string, ClientCall[]> = {};
  for (const at of joins)
    clients[`member ${at}`] = [
      call<Listener>(`n${at}/listener`).join(group),
      ...(leaves.includes(at) ? [call<Listener>(`n${at}/listener`).leave(group)] : []),
    ];
  for (const [at, count] of sends)
    clients[`sender ${at}`] = Array.from({ length: count }, (_, number) =>
      call<Listener>(`n${at}/listener`).say(group, String(number + 1)),
    );
  if (changes.length > 0)
    clients["changes"] = changes.map(([at, next]) => call<TableOverlay>(`n${at}/overlay`).turnTo(nameOf(next)));
  for (const at of falls) clients[`fall of ${at}`] = [call<MortalScribe>(`n${at}/scribe`).fall()];
  for (const [told, about] of errors)
    clients[`error about ${about} at ${told}`] = [call<Scripted>("judge/judge").run(errs, `n${told}`, `n${about}`)];
  return world({
    nodes: {
      ...Object.fromEntries(
        names.map((name, at) => [
          name,
          app({ version: 1 })
            .service("failures", () => new Verdicts())
            .service("overlay", () => new TableOverlay(nameOf(ways[at]!)))
            .service(
              "scribe",
              ({ failures, overlay }) =>
                new MortalScribe({ overlay, failures, periodMs: tries > 0 ? 1_000 : Infinity, goneAfterMs: Infinity }),
            )
            .service("listener", ({ scribe }) => new Listener(scribe))
            .service(
              "sum",
              ({ scribe }) =>
                new Summaries({
                  tree: counts ? scribe.tree(group) : new TreePlace(),
                  value: joins.includes(at) ? summaryOf(1) : null,
                  delayMs: 0,
                }),
            ),
        ]),
      ),
      ...(falls.length + errors.length > 0
        ? { judge: app({ version: 1 }).service("judge", () => new Scripted(names)) }
        : {}),
    },
    clients,
    properties: [
      always("each sender's messages are heard once, in order and without a gap", (view) => {
        for (const listener of view.services<Listener>("listener")) {
          for (const [sender] of sends) {
            const heard = listener.heard.get(`${group} n${sender}`) ?? [];
            const problem = heardProblem(listener, group, `n${sender}`, heard.at(-1) ?? 0);
            if (heard.length > 0 && problem !== true) return problem;
          }
        }
        return true;
      }),
      eventuallyAlways("there is one tree, and its members have heard the last message", inTheEnd),
    ],
    constraint: (view) =>
      tries === 0 ||
      (view.services<MortalScribe>("scribe").every((scribe) => scribe.tries <= tries) &&
        view.services<TableOverlay>("overlay").every(({ asked }) => asked <= 3)),
  });
}
