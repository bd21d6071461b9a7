/** Addresses as people write them: `HOST:PORT`, also `[::1]:80`, and for a peer `HOST:PORT`, `#KEY` or both. */
import { MaceKenError } from "../base/error.ts";
import { formatGiven } from "../base/visible-text.ts";
import type { HostPort } from "./transport.ts";
import { isFingerprint } from "./identity-node.ts";

/** Also takes an address that was copied from a URL: `http://HOST:PORT/`. Errors: MK_USAGE, which names `what`. */
export function parseHostPort(given: string, what: string): HostPort {
  // A program without types may give a port as a number.
  const text = typeof given === "string" ? given.trim().replace(/^(?:http|tcp):\/\/|\/$/gi, "") : "";
  const colon = text.lastIndexOf(":");
  const host = text.slice(0, Math.max(colon, 0)).replace(/^\[(.*)\]$/, "$1");
  const digits = text.slice(colon + 1);
  const port = Number(digits);
  if (colon <= 0 || host === "" || !/^\d{1,5}$/.test(digits) || port > 65_535) {
    throw new MaceKenError("MK_USAGE", `${what}: ${formatGiven(given)} is not HOST:PORT`, {
      remedy: "Write it as 127.0.0.1:7101 or [::1]:7101.",
    });
  }
  return { host, port };
}

/** The text for a host and port, as parseHostPort reads it. */
export function showHostPort({ host, port }: HostPort): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

interface PeerAddress {
  /** Undefined if the peer connects to this node. */
  readonly address: HostPort | undefined;
  /** The fingerprint of the peer's key. If undefined, it is learned at the first connection to the peer's address. */
  readonly key: string | undefined;
}

/** `label` says in error messages where the text comes from. Errors: MK_USAGE. */
export function parsePeerAddress(text: string | null, label: string): PeerAddress {
  if (text === null) return { address: undefined, key: undefined };
  if (typeof text !== "string") return { address: parseHostPort(text, label), key: undefined };
  const [where = "", key, ...more] = text.split("#").map((piece) => piece.trim());
  if (more.length > 0 || (key !== undefined && !isFingerprint(key))) {
    throw new MaceKenError(
      "MK_USAGE",
      `${label} ${JSON.stringify(text)}: the part after '#' is not the fingerprint of a key`,
      { remedy: "Copy what `maceken key DIR` prints for that node: 43 letters, digits, '-' and '_'." },
    );
  }
  return { address: where === "" ? undefined : parseHostPort(where, label), key };
}
