/** The addresses at which other machines may reach this one, and which of them a node publishes. */
import { isIPv4 } from "node:net";
import { networkInterfaces } from "node:os";
import { isLoopback } from "../../base/loopback.ts";

export const maxAddresses = 8;

/** Matches bridges to containers and virtual machines, which usually have the same address on every machine. */
const localBridge = /^(?:docker|br-|podman|cni|virbr|lx[cd]br|vmnet|vboxnet|vEthernet|kube-|nodelocaldns)/;

/** Returns the addresses without those of loopback, the most promising first. `known` is one that this machine has, and comes first. */
export function ownAddresses(known: string | undefined, list = networkInterfaces): string[] {
  const found: { readonly address: string; readonly rank: number }[] = [];
  try {
    for (const [name, infos = []] of Object.entries(list()))
      for (const { address } of infos) {
        const isLocal = localBridge.test(name) || address.startsWith("169.254.");
        found.push({ address, rank: (isLocal ? 2 : 0) + (isIPv4(address) ? 0 : 1) });
      }
  } catch {
    // The list needs netlink, which systemd's RestrictAddressFamilies and some sandboxes forbid.
  }
  const ranked = found.sort((a, b) => a.rank - b.rank).map(({ address }) => address);
  const addresses = new Set(known === undefined ? ranked : [known, ...ranked]);
  // A link-local IPv6 address is useless without the name of the interface.
  return [...addresses].filter((each) => !isLoopback(each) && !each.startsWith("fe80:")).slice(0, maxAddresses);
}

export interface PublishedHost {
  /** The address that peers dial first. */
  readonly host: string;
  /** Further addresses of the machine. The node listens on them too, unless `host` is loopback: then they only identify the machine. */
  readonly others: readonly string[];
}

/** Returns the addresses that a node publishes if it listens on `listenHost`. `addresses` come from `ownAddresses`. */
export function publishedHost(listenHost: string, addresses: readonly string[]): PublishedHost {
  if (isLoopback(listenHost)) return { host: listenHost, others: addresses };
  const isWildcard = /^[0.:]+$/.test(listenHost);
  if (!isWildcard) return { host: listenHost, others: [] };
  // A server on [::] accepts IPv4 too.
  const [host, ...others] = listenHost.includes(":") ? addresses : addresses.filter(isIPv4);
  return host === undefined ? { host: "127.0.0.1", others: addresses } : { host, others };
}

/**
 * Returns the addresses of a peer in the order in which they are dialled. Those that this machine has too come last: they lead to the peer only
 * if it runs here.
 */
export function dialOrder({ host, others }: PublishedHost, own: readonly string[]): string[] {
  if (isLoopback(host)) return [host];
  const all = [host, ...others];
  return [...all.filter((each) => !own.includes(each)), ...all.filter((each) => own.includes(each))];
}

/** Whether the peer listens only on the loopback interface of another machine. */
export function isOnForeignLoopback({ host, others: [machine] }: PublishedHost, own: readonly string[]): boolean {
  return isLoopback(host) && machine !== undefined && own.length > 0 && !own.includes(machine);
}
