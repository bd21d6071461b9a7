/** The key of a node that starts, and its connections with peers. */
import { join, resolve } from "node:path";
import type { FoundLog } from "../../driver/node-log.ts";
import type { Discovery } from "../discovery/discovery.ts";
import { identityName, openIdentity } from "../../transport/identity-node.ts";
import { plainWire, type Wire } from "../../transport/wire.ts";
import type { CheckedOptions } from "./checked-options.ts";
import type { NodeStorage } from "./storage.ts";
import type { Driver } from "../../driver/driver.ts";
import { TcpTransport } from "../../transport/tcp-transport.ts";
import type { ConnectionNotes } from "../watching/peer-notes.ts";

/**
 * Returns the node's key, and the wire (TLS or plain TCP) for its connections with peers. A node without peers needs neither TLS
 * nor the private key; the key must only exist. The manifest contains its fingerprint, and so says whose directory it
 * is.
 */
export async function openWire(
  { directory: data, log }: NodeStorage,
  directory: FoundLog["directory"] | undefined,
  plain: boolean,
  needed: boolean,
): Promise<{ readonly key: string; readonly wire: Wire }> {
  const remembered = directory === undefined ? "" : String.fromCharCode(...directory.manifest.meta);
  if (remembered !== "" && (plain || !needed)) return { key: remembered, wire: plainWire };
  const identity = await openIdentity(data, remembered === "" ? undefined : remembered);
  if (remembered === "") {
    log?.disk.adopt(join(data, identityName));
    directory?.setMeta(Uint8Array.from(identity.fingerprint, (character) => character.charCodeAt(0)));
  }
  if (plain || !needed) return { key: identity.fingerprint, wire: plainWire };
  const { tlsWire } = await import("../../transport/tls-wire-node.ts");
  return { key: identity.fingerprint, wire: tlsWire(identity) };
}

/** Opens the discovery of peers that have no configured address. Undefined if this node needs no discovery. */
export async function openDiscovery(options: CheckedOptions, { log }: NodeStorage): Promise<Discovery | undefined> {
  const {
    storage: { data, part },
    peering,
    peers,
    listen,
    isPlain,
    onNote,
  } = options;
  if (log === undefined)
    return part && new (await import("../discovery/directory-discovery.ts")).DirectoryDiscovery(resolve(data!), part);
  const sought = new Map(
    [...peering.listed].filter((peer) => !peers.has(peer)).map((peer) => [peer, peering.keys.get(peer)]),
  );
  if (sought.size === 0 && listen === undefined) return undefined;
  const { DatabaseDiscovery } = await import("../discovery/database-discovery.ts");
  return new DatabaseDiscovery({
    log,
    sought,
    part,
    isNeeded: part !== undefined || listen === undefined,
    isPlain,
    onNote,
  });
}

/** Creates the transport, and passes its events to the driver. */
export function transportTo(driver: Driver, wire: Wire, notes: ConnectionNotes): TcpTransport {
  const transport = new TcpTransport(wire, {
    opened: (connection, peer, proved) =>
      driver.step({ kind: "opened", connection, key: proved, ...(peer === undefined ? {} : { peer }) }),
    frames: (connection, frames) => driver.frames(connection, frames),
    drained: (connection) => driver.step({ kind: "drained", connection }),
    closed: (connection) => driver.step({ kind: "closed", connection }),
    refused: (connection, reason) =>
      notes.stranger({
        level: "warn",
        code: "MK_FRAME_MALFORMED",
        message: `a connection sent ${reason} and was closed`,
        fields: { address: transport.remoteOf(connection) },
      }),
    turnedAway: (reason, address) =>
      notes.stranger({
        level: "warn",
        code: "MK_FRAME_MALFORMED",
        message: `a connection ${reason}`,
        fields: { address },
      }),
    dialFailed: (peer, reason) => driver.step({ kind: "dialFailed", peer, reason }),
  });
  return transport;
}
