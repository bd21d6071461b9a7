/** Reads the address of a peer in the configuration: `HOST:PORT` to connect to, `#KEY` to identify it, or both. */
import { MaceKenError } from "../../base/error.ts";
import { isFingerprint } from "../../transport/identity-node.ts";
import type { HostPort } from "../../transport/transport.ts";
import { parseHostPort } from "../../transport/addresses.ts";

export interface PeerAddress {
  /** Undefined if the peer connects to this node. */
  readonly address: HostPort | undefined;
  /** The fingerprint of the peer's key. If undefined, it is learned at the first connection to the peer's address. */
  readonly key: string | undefined;
}

/** `label` says in error messages where the text comes from. Errors: MK_USAGE. */
export function parsePeerAddress(text: string | null, label: string): PeerAddress {
  if (text === null || text === "") return { address: undefined, key: undefined };
  const [where = "", key, ...more] = text.split("#");
  if (more.length > 0 || (key !== undefined && !isFingerprint(key))) {
    throw new MaceKenError(
      "MK_USAGE",
      `${label} ${JSON.stringify(text)}: the part after '#' is not the fingerprint of a key`,
      { remedy: "Copy what `maceken key DIR` prints for that node: 43 letters, digits, '-' and '_'." },
    );
  }
  return { address: where === "" ? undefined : parseHostPort(where, label), key };
}
