/**
 * Key pinning (trust on first use): decides whether a key that the transport has proved belongs to the peer that the
 * other side claims to be. A peer's key is pinned once, when this node dials the configured address, or from the
 * configuration, and never changes by itself. This file only decides; the kernel makes the key durable before it
 * believes anything that the peer says.
 */
import { MaceKenError } from "../base/error.ts";

export interface Claim {
  /** The name in this node's configuration. */
  readonly peer: string;
  /** The fingerprint that was proved. */
  readonly key: string;
  /** The key that is pinned for the peer; empty when there is none. */
  readonly pinned: string;
  /** The key that the configuration gives for the peer, if any. */
  readonly configured: string | undefined;
  /** This side dialled the peer's configured address. */
  readonly dialled: boolean;
  /** The configuration has an address for the peer. */
  readonly dials: boolean;
  /** The node accepts every peer, and believes its name. */
  readonly acceptsAny: boolean;
}

/**
 * "known": continue. "pin": make the key durable, then continue. "wait": an incoming connection claims a name whose
 * address this node will dial itself; the result of that decides.
 */
export type KeyVerdict = "known" | "pin" | "wait";

/** Throws MK_PEER_KEY_CHANGED, MK_PEER_UNPINNED. */
export function checkKey({ peer, key, pinned, configured, dialled, dials, acceptsAny }: Claim): KeyVerdict {
  if (configured !== undefined && configured !== key) {
    throw new MaceKenError(
      "MK_PEER_KEY_CHANGED",
      `the node that says it is ${peer} has the key ${key}, but the configured key is ${configured}`,
      { details: { peer, key, configured } },
    );
  }
  if (pinned === key) return "known";
  if (pinned !== "")
    throw new MaceKenError(
      "MK_PEER_KEY_CHANGED",
      `the node that says it is ${peer} has the key ${key}, but ${peer} had the key ${pinned} before`,
      { details: { peer, key, pinned } },
    );
  if (configured !== undefined || dialled || acceptsAny) return "pin";
  if (dials) return "wait";
  throw new MaceKenError(
    "MK_PEER_UNPINNED",
    `a node with the key ${key} says that it is ${peer}, but this node knows neither the key nor the address of ${peer}`,
    {
      details: { peer, key },
      remedy: `If that is its key (\`maceken status DIR\` of that node shows it), start this one with --peer ${peer}#${key}; or give its address: --peer ${peer}=HOST:PORT.`,
    },
  );
}
