/** Searches a node of version 0.2.0, which has no POST /find, with the questions that its dashboard answers. */
import type { DeadLetterReport } from "../../node/operators/dead-letters.ts";
import type { PeersFound } from "../../node/operators/dashboard-data.ts";
import {
  maxNodes,
  NotSearched,
  otherNode,
  type DashboardLine,
  type NodeFindings,
} from "../../node/operators/find-client.ts";
import type { EffectReport } from "../../observe/state/effects.ts";
import { callHit, effectHit, Hits, letterHit, valueHit, timerHit, type Hit } from "../../observe/state/hits.ts";
import type { FoundValue } from "../../observe/state/search-state.ts";
import type { SuspendedCallReport } from "../../observe/state/suspended.ts";
import type { TimerReport } from "../../observe/state/timers.ts";
import { matchingWord } from "../../observe/format/word-match.ts";

const maxPages = 20;

/** `line` sends the HTTP requests to the node's dashboard. Errors: NotSearched. */
export async function findInOlder(line: DashboardLine, word: string): Promise<NodeFindings> {
  const { node } = line.dashboard;
  const ask = async <T>(question: object, withToken = true): Promise<T> => {
    const reply = await line.send("/ask", question, withToken);
    if (reply.status !== 200) throw line.refusal(reply);
    return reply.json as T;
  };
  const [, name] = /^maceken_info\{name="([^"]*)"/m.exec((await line.send("/metrics")).text) ?? [];
  if (name !== undefined && name !== node) throw otherNode();
  // The token is only sent to something that asks for it.
  await ask({ command: "overview" }, false).catch((error: NotSearched) => {
    if (error.status !== "refused") throw error;
    return ask({ command: "overview" });
  });

  const matches = matchingWord(word);
  const hits = new Hits();
  hits.gaps.push(
    "It runs 0.2.0, which does not show deferred messages and outboxes, and shortens arguments and variables. Upgrade it to search these too.",
  );
  const searchSection = (what: string, search: () => Promise<void>): Promise<void> =>
    search().catch((error: unknown) => {
      // An answer of another form makes the code that reads it throw.
      const why = error instanceof NotSearched ? error.message : "the answer is not that of a node";
      hits.gaps.push(`Not all of its ${what} were searched: ${why}.`);
    });
  const list = <T extends { readonly id: number }>(
    command: string,
    field: string,
    textsOf: (entry: T) => readonly unknown[],
    hitOf: (entry: T) => Hit,
  ): Promise<void> =>
    searchSection(field, async () => {
      for (let page = 0, after = 0; page < maxPages; page++) {
        const answer = await ask<Readonly<Record<string, unknown>>>({ command, after });
        const entries = answer[field] as readonly T[];
        for (const entry of entries) if (textsOf(entry).some(matches)) hits.add(hitOf(entry));
        if (answer["more"] !== true) return;
        after = entries.at(-1)?.id ?? after;
      }
      throw new NotSearched("failed", "there are too many", "");
    });
  const peers: string[] = [];
  await Promise.all([
    searchSection("services", async () => {
      const { found, more } = await ask<{ found: readonly FoundValue[]; more: boolean }>({
        command: "search",
        text: word,
      });
      for (const location of found) if (isMeant(location)) hits.add(valueHit(location));
      if (more) hits.haveMore("state");
    }),
    list<SuspendedCallReport>(
      "frames ls",
      "calls",
      ({ what, functions }) => [what, ...functions.flatMap(({ locals }) => Object.values(locals))],
      callHit,
    ),
    list<TimerReport>("timers ls", "timers", (timer) => [timer.what, timer.name], timerHit),
    list<EffectReport>("effects ls", "effects", ({ what, service }) => [what, service], effectHit),
    list<DeadLetterReport>("dead ls", "letters", ({ what, args, error }) => [what, args, error], letterHit),
    searchSection("peers", async () => {
      for (let page = 0; page < maxPages && peers.length < maxNodes; page++) {
        const found = await ask<PeersFound>({ command: "peers find", skip: peers.length });
        peers.push(...found.peers.map((peer) => peer.name));
        if (peers.length >= found.count) return;
      }
    }),
  ]);
  return { node, peers, ...hits };

  /**
   * Filters the hits of the old node, whose search also finds a number within a longer one. A shortened text is kept,
   * because the word may be in the missing rest.
   */
  function isMeant({ path, text }: FoundValue): boolean {
    return matches(path) || matches(text) || text.includes("…") || !/^\d|\d$/.test(word);
  }
}
