/**
 * What `symmetric` declares, as swaps of nodes and clients. A client that calls one member of a group of nodes belongs to that
 * member, and is swapped with it. This file only guesses who belongs to whom: symmetry-proof.ts finds a wrong guess.
 */
import type { ClientCall, WorldDefinition } from "../../sim/world/world-definition.ts";
import { invalidWorld } from "../../sim/world/world-mistakes.ts";

/** Only this many calls of a client that is a generator are examined. */
const maxCalls = 16;

/** A swap exchanges two nodes with their clients, or two clients. It is its own inverse. */
export interface Swap {
  /** The partner of each node, by number. Most nodes are their own partners. */
  readonly nodes: readonly number[];
  readonly clients: readonly number[];
  /** The partner of each name that the swap changes. */
  readonly names: ReadonlyMap<string, string>;
  /** A description for the report, such as "p1 and p2". */
  readonly words: string;
}

type Pair = readonly [string, string];

/** Errors: MK_WORLD_INVALID when a list of calls goes to one member of a group, and others have no such client. */
export function swapsOf(definition: WorldDefinition): Swap[] {
  const nodes = [...definition.nodes.keys()];
  const clients = [...definition.clients.keys()];
  const calls = new Map(clients.map((client) => [client, likelyCalls(definition, client)]));
  const groups = definition.symmetric.map((group) => [...new Set(group)]);
  const ofNodes = groups.filter((group) => group.every((name) => nodes.includes(name)));
  const ofClients = groups.filter((group) => !ofNodes.includes(group));
  for (const group of ofClients) {
    const own = ownNodes(group.map((client) => calls.get(client)!));
    if (!own.some((node) => ofNodes.flat().includes(node))) ofNodes.push(own);
  }
  // A client's home in a group of nodes is the first of them that it calls.
  const homeIn = (group: readonly string[], client: string): string | undefined =>
    calls.get(client)!.find(({ node }) => group.includes(node))?.node;
  const methodsOf = (client: string): string => String(calls.get(client)!.map(({ method }) => method));
  const swap = (words: Pair, nodePairs: readonly Pair[], clientPairs: readonly Pair[]): Swap => {
    const partners = (pairs: readonly Pair[]): Map<string, string> =>
      new Map(
        pairs.flatMap(([one, other]): Pair[] => [
          [one, other],
          [other, one],
        ]),
      );
    const numbers = (all: string[], pairs: readonly Pair[]): number[] =>
      all.map((name) => all.indexOf(partners(pairs).get(name) ?? name));
    return {
      nodes: numbers(nodes, nodePairs),
      clients: numbers(clients, clientPairs),
      names: partners([...clientPairs, ...nodePairs]),
      words: words.join(" and "),
    };
  };

  const swaps: Swap[] = [];
  for (const group of ofNodes) {
    const callersOf = (node: string): string[] =>
      clients
        .filter((client) => homeIn(group, client) === node)
        .sort((a, b) => methodsOf(a).localeCompare(methodsOf(b), "en"));
    for (const pair of neighbours(group)) {
      const ours = callersOf(pair[0]);
      const theirs = callersOf(pair[1]);
      if (ours.length === theirs.length) {
        const callers = ours.map((client, at): Pair => [client, theirs[at]!]);
        swaps.push(swap(pair, [pair], callers));
        continue;
      }
      const client = (ours.length > theirs.length ? ours : theirs).at(-1)!;
      const node = homeIn(group, client);
      if (ofClients.length === 0 && !definition.programs.has(client))
        throw invalidWorld(
          `client ${client} calls ${node}, so ${node} is not interchangeable with the other nodes in \`symmetric\``,
          { remedy: "Give each of these nodes a client that makes the same calls, or remove `symmetric`." },
        );
      swaps.push(swap(pair, [pair], []));
    }
  }
  for (const group of ofClients) {
    const homes = group.map((client) => String(ofNodes.map((members) => homeIn(members, client))));
    for (const home of new Set(homes))
      for (const pair of neighbours(group.filter((_, at) => homes[at] === home))) swaps.push(swap(pair, [], [pair]));
  }
  return swaps;
}

function neighbours(names: readonly string[]): Pair[] {
  return names.slice(1).map((name, at) => [names[at]!, name]);
}

/**
 * Compares the calls of several clients in order, and returns the nodes that they call at the first index where these
 * differ.
 */
function ownNodes(lists: readonly (readonly ClientCall[])[]): string[] {
  for (let at = 0; lists.every(({ length }) => at < length); at++) {
    const nodes = new Set(lists.map((calls) => calls[at]!.node));
    if (nodes.size > 1) return [...nodes];
  }
  return [];
}

/**
 * Guesses the calls of a client. For a generator, these are the calls that it makes if each call succeeds without a
 * value.
 */
function likelyCalls(definition: WorldDefinition, client: string): readonly ClientCall[] {
  if (!definition.programs.has(client)) return definition.clients.get(client)!;
  const calls: ClientCall[] = [];
  try {
    while (calls.length < maxCalls) {
      const call = definition.nextCall(
        client,
        calls.map(() => ({ ok: true, value: undefined })),
      );
      if (call === undefined) break;
      calls.push(call);
    }
  } catch {
    // The generator needs a real answer to go on, so the calls so far must do.
  }
  return calls;
}
