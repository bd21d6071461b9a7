/**
 * Machines on one switch, with this process and the database on it too. Each is a network namespace with a host name of its own. Where these cannot be
 * made, each is an address on loopback, and has no cable to pull.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { networkInterfaces } from "node:os";
import { canSplit } from "../../lib/split-machine.ts";

const ip = (...args: readonly string[]): void => void execFileSync("ip", args, { stdio: ["ignore", "ignore", "pipe"] });

export interface Host {
  readonly address: string;
  /** The command that runs the rest of its arguments there. */
  readonly prefix: readonly string[];
  /** From now on its packets vanish, in both directions. */
  unplug(): void;
  /** Call it when its processes have ended. */
  remove(): void;
}

export class Network {
  readonly hasNamespaces: boolean;
  /** Of this process, as the machines reach it. */
  readonly address: string;
  readonly #subnet: string;
  readonly #bridge = `mk${process.pid}b`;
  #hosts = 0;

  constructor(wantsNamespaces: boolean) {
    this.hasNamespaces =
      wantsNamespaces &&
      canSplit() &&
      spawnSync("unshare", ["--uts", "true"]).status === 0 &&
      spawnSync("ip", ["link", "add", this.#bridge, "type", "bridge"]).status === 0;
    this.#subnet = this.hasNamespaces ? freeSubnet() : "127.0.0";
    this.address = `${this.#subnet}.1`;
    if (!this.hasNamespaces) return;
    // Otherwise it takes the hardware address of one of the machines, and changes it when that is lost.
    ip("link", "set", this.#bridge, "address", "02:00:00:00:00:01", "up");
    ip("addr", "add", `${this.address}/24`, "dev", this.#bridge);
  }

  /** A machine that has just booted, and knows no connection. `number`: the end of its address, from 2 to 254. */
  add(name: string, number: number): Host {
    const address = `${this.#subnet}.${number}`;
    if (!this.hasNamespaces) return { address, prefix: [], unplug() {}, remove() {} };
    const namespace = `mk-${process.pid}-${++this.#hosts}`;
    const cable = `mk${process.pid}c${this.#hosts}`;
    const hardware = `02:00:00:00:00:${number.toString(16).padStart(2, "0")}`;
    ip("netns", "add", namespace);
    ip("link", "add", cable, "type", "veth", "peer", "name", "eth0", "address", hardware, "netns", namespace);
    ip("link", "set", cable, "master", this.#bridge, "up");
    ip("-n", namespace, "addr", "add", `${address}/24`, "dev", "eth0");
    for (const link of ["lo", "eth0"]) ip("-n", namespace, "link", "set", link, "up");
    const named = ["unshare", "--uts", "sh", "-c", 'echo "$0" > /proc/sys/kernel/hostname && exec "$@"', name];
    return {
      address,
      prefix: ["ip", "netns", "exec", namespace, ...named],
      unplug: () => ip("link", "set", cable, "down"),
      remove() {
        ip("link", "del", cable);
        ip("netns", "del", namespace);
      },
    };
  }

  /** Call it when all machines are removed. */
  remove(): void {
    if (this.hasNamespaces) ip("link", "del", this.#bridge);
  }
}

/** Among the addresses for tests of networks (RFC 2544). Several runs may be under way. */
function freeSubnet(): string {
  const used = Object.values(networkInterfaces()).flatMap((each) => each!.map(({ address }) => address));
  for (let at = process.pid; ; at++) {
    const subnet = `198.19.${100 + (at % 150)}`;
    if (!used.some((address) => address.startsWith(`${subnet}.`))) return subnet;
  }
}
