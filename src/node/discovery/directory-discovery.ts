/**
 * Service discovery for parts that share a directory, and so a machine: each writes a small file, `places/NAME`. No
 * part has to watch for moves, because a local connection breaks as soon as its process ends.
 */
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { indexOfPart, nameOfPart, type NodePart } from "../../base/part.ts";
import type { PeerEndpoint, Discovery } from "./discovery.ts";
import { publishFile } from "../../system/files.ts";

export class DirectoryDiscovery implements Discovery {
  readonly host = "127.0.0.1";
  readonly #folder: string;
  readonly #part: NodePart;

  constructor(directory: string, part: NodePart) {
    this.#folder = join(directory, "places");
    this.#part = part;
  }

  of(peer: string): PeerEndpoint | undefined {
    if (indexOfPart(this.#part, peer) === undefined) return undefined;
    try {
      const { host, port, key } = JSON.parse(readFileSync(join(this.#folder, peer), "utf8")) as PeerEndpoint;
      const isEndpoint = typeof host === "string" && typeof key === "string" && port > 0 && port === (port & 0xffff);
      return isEndpoint ? { host, port, key } : undefined;
    } catch {
      // The part has not started yet or is writing the file, or the machine has crashed since.
      return undefined;
    }
  }

  /** Errors: MK_DIRECTORY_UNUSABLE. */
  publish({ host, port, key }: PeerEndpoint): void {
    const path = join(this.#folder, nameOfPart(this.#part.node, this.#part.index));
    const reachable = host === "0.0.0.0" ? this.host : host === "::" ? "::1" : host;
    try {
      mkdirSync(this.#folder, { recursive: true });
      publishFile(path, `${JSON.stringify({ host: reachable, port, key })}\n`);
    } catch (cause) {
      throw new MaceKenError("MK_DIRECTORY_UNUSABLE", `${path} cannot be written: ${messageOf(cause)}`, { cause });
    }
  }

  close(): void {}
}
