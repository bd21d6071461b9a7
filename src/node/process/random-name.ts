/** Names and numbers that nobody can guess. node:crypto is loaded at the first call, since most starts need none. */
import { wallMs } from "../../base/timers-node.ts";
import { incarnationAt } from "../../protocol/incarnation.ts";

/** 96 random bits. */
export function randomName(encoding: "hex" | "base64url"): string {
  return process.getBuiltinModule("node:crypto").randomBytes(12).toString(encoding);
}

export function randomUint32(): number {
  return process.getBuiltinModule("node:crypto").randomInt(2 ** 32);
}

/**
 * An incarnation names one life of a node's data. The name has the same length as in earlier versions, because the keys
 * of effects begin with it.
 */
export function newIncarnation(): string {
  return incarnationAt(randomName("hex").slice(0, 13), wallMs());
}
