/**
 * Sharding of a keyed node by a hash of the key: which part has a key, and what the parts are called. Each part is a
 * node of its own. The hash and the names belong to stored data, so they never change.
 */
import { MaceKenError } from "./error.ts";
import { nameOfKey, shardName } from "./service-key.ts";
import { formatGiven } from "./visible-text.ts";

/**
 * One part of a node. They count from 0.
 * @example
 * const part: Part = "3/8"; // the fourth of eight
 */
export type Part = `${number}/${number}`;

export interface NodePart {
  /** The name by which programs and peers know the whole node. */
  readonly node: string;
  readonly index: number;
  /** The number of parts, which is a power of two and at least 2. */
  readonly count: number;
}

export const maxParts = 64;

/**
 * Which part of a node has a key, from 0: for a load balancer that sends each request to the right process at once. It never changes. Throws MK_USAGE
 * if `parts` is not 1, 2, 4, 8, 16, 32 or 64.
 * @example
 * const backends = ["10.0.0.1:8080", "10.0.0.2:8080"];
 * const backend = backends[partOf("ann", backends.length)];
 */
export function partOf(key: string, parts: number): number {
  validatePartCount(parts, "the number of parts");
  if (typeof key !== "string") throw new MaceKenError("MK_USAGE", `a key is a string, not ${typeof key}`);
  return partOfName(nameOfKey(key) ?? key, parts);
}

/** `name` is a key as it is written in addresses. The hash is FNV-1a, with its high bits mixed into the low ones. */
export function partOfName(service: string, count: number): number {
  const name = shardName(service);
  let hash = 0x811c9dc5;
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  return (hash ^ (hash >>> 13)) & (count - 1);
}

export function nameOfPart(node: string, index: number): string {
  return index === 0 ? node : `${node}.${index}`;
}

/** Which part of the same node has this name; undefined for other nodes, and if the node is in one piece. */
export function indexOfPart(part: NodePart | undefined, name: string): number | undefined {
  if (part === undefined || !name.startsWith(part.node)) return undefined;
  if (name.length === part.node.length) return 0;
  const index = Number(name.slice(part.node.length + 1));
  return Number.isInteger(index) && index > 0 && index < part.count && name === nameOfPart(part.node, index)
    ? index
    : undefined;
}

/** The names of all other parts. */
export function otherParts({ node, index, count }: NodePart): string[] {
  return Array.from({ length: count }, (_, each) => nameOfPart(node, each)).toSpliced(index, 1);
}

/** Validates a number of parts. `label` names it in the error message. Errors: MK_USAGE. */
export function validatePartCount(count: unknown, label: string): number {
  if (Number.isInteger(count)) {
    const number = count as number;
    if (number >= 1 && number <= maxParts && (number & (number - 1)) === 0) return number;
  }
  throw new MaceKenError("MK_USAGE", `${label} is 1, 2, 4, 8, 16, 32 or ${maxParts}, not ${formatGiven(count)}`, {
    remedy: "Take a power of two, so that each part can be divided later. One part for each core is enough.",
  });
}

/** Returns undefined for "0/1", the node in one piece. Errors: MK_USAGE. */
export function parsePart(node: string, text: unknown): NodePart | undefined {
  const [, index, count] = (typeof text === "string" ? /^(\d+)\/(\d+)$/.exec(text) : null)?.map(Number) ?? [];
  if (index === undefined || count === undefined || index >= validatePartCount(count, "the number of parts"))
    throw new MaceKenError("MK_USAGE", `${formatGiven(text)} is not a part`, {
      remedy: 'Write it as "3/8", the fourth of eight parts: they count from 0.',
    });
  return count === 1 ? undefined : { node, index, count };
}

/**
 * The error for data that are in `stored` parts, and were opened as if they were in `given`. `what` names the node or
 * its directory.
 */
export function partsDiffer(what: string, stored: number, given: number): MaceKenError {
  const formatCount = (count: number): string => (count === 1 ? "in one piece" : `in ${count} parts`);
  const start = `Start it ${stored === 1 ? "without --parts" : `with --parts ${stored}`}.`;
  const grow = `To divide it, stop it, take a backup, and run \`maceken restore BACKUP TARGET --parts ${given}\`.`;
  return new MaceKenError("MK_PARTS_DIFFER", `${what} is ${formatCount(stored)}, not ${formatCount(given)}`, {
    details: { stored, given },
    remedy: `${start} ${given > stored ? grow : "Parts cannot be joined, but one machine can run all of them."}`,
  });
}
