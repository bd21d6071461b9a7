/**
 * The network in which the first members of a gossip membership are born: two rings, each with all members in a
 * different order. The union of two such rings is an expander with high probability (Law and Siu, "Distributed
 * construction of random expander networks", INFOCOM 2003): it takes few hops to cross and stays connected when some
 * members are missing. Every member computes the same network, from the names alone.
 */
import { keyOf } from "../overlay/key.ts";

export interface Place {
  /**
   * The member on either side in each ring: four, or fewer if there are not that many. The links from every member to
   * its first neighbour form a shallow tree.
   */
  readonly neighbours: readonly string[];
  /** Some other members, to replace neighbours that are missing. */
  readonly others: readonly string[];
}

/**
 * Places by node name.
 * @group Supporting types
 */
export type Mesh = ReadonlyMap<string, Place>;

const othersCount = 10;

/**
 * The places of members that exist from the beginning. Call it once in a program, and give the result to all nodes that are named.
 * @example
 * const founders = meshOf(["ann", "ben", "cem", "dora", "eve"]);
 * app({ version: 1 }).service("members", () => new HyParView({ founders }));
 */
export function meshOf(nodes: readonly string[]): Mesh {
  const first = shuffled(nodes, "first");
  const second = shuffled(nodes, "second");
  const third = shuffled(nodes, "third");
  const indexesIn = (ring: readonly string[]): Map<string, number> => new Map(ring.map((node, at) => [node, at]));
  const inFirst = indexesIn(first);
  const inSecond = indexesIn(second);
  const inThird = indexesIn(third);
  const around = (ring: readonly string[], at: number): string[] => [ring.at(at - 1)!, ring[(at + 1) % ring.length]!];
  const neighboursOf = (node: string): Set<string> => {
    const neighbours = new Set([...around(first, inFirst.get(node)!), ...around(second, inSecond.get(node)!)]);
    neighbours.delete(node);
    return neighbours;
  };
  const mesh = new Map<string, Place>();
  // Breadth first, so that the way to the root is short. The root's own first neighbour is a member that is reached
  // from the root.
  const parents = new Map(first.slice(0, 1).map((root) => [root, first[1 % first.length]!]));
  for (const [node, parent] of parents) {
    const neighbours = neighboursOf(node);
    for (const neighbour of neighbours) if (!parents.has(neighbour)) parents.set(neighbour, node);
    const others = Array.from(
      { length: Math.min(othersCount, nodes.length - 1) },
      (_, next) => third[(inThird.get(node)! + 1 + next) % nodes.length]!,
    );
    mesh.set(node, {
      neighbours: [...neighbours].sort((a, b) => Number(b === parent) - Number(a === parent)),
      others: others.filter((other) => !neighbours.has(other)),
    });
  }
  return mesh;
}

function shuffled(nodes: readonly string[], ring: string): string[] {
  const keyed = nodes.map((node) => ({ node, key: keyOf(`${ring} ${node}`) }));
  return keyed.sort((a, b) => (a.key < b.key ? -1 : 1)).map(({ node }) => node);
}
