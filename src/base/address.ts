/**
 * Names of nodes and services, and addresses made of them. An address says which node has the service, not where that
 * node runs.
 */

/**
 * `node/service`.
 * @example
 * const address: Address = "shop/orders"; // the service "orders" of the node "shop"
 */
export type Address = `${string}/${string}`;

const name = "[A-Za-z0-9][A-Za-z0-9._-]{0,127}";
/** The names of long keys and of paths contain this separator (service-key.ts). */
const keyName = "(?=.*\\.--)[A-Za-z0-9][A-Za-z0-9._-]{0,8191}";
const addressPattern = new RegExp(`^${name}/(?:${name}|${keyName})$`);
const namePattern = new RegExp(`^${name}$`);

export function isName(text: string): boolean {
  return namePattern.test(text);
}

export function isAddress(text: string): text is Address {
  return addressPattern.test(text);
}

export function nodeOfAddress(address: Address): string {
  return address.slice(0, address.indexOf("/"));
}

export function serviceOfAddress(address: Address): string {
  return address.slice(address.indexOf("/") + 1);
}

/**
 * The destination of a message, parsed once. V8 would have to hash a string that is built in each turn again for each
 * lookup.
 */
export class MethodAddress {
  readonly address: Address;
  readonly node: string;
  readonly service: string;
  readonly method: string;
  /** The names that error messages use for the method (`shop/bank.transfer`) and for its arguments. */
  readonly what: string;
  readonly argumentsName: string;
  /** The encoded names of service and method, cached when the first request is sent to another node. */
  encoded: Uint8Array | undefined;

  constructor(address: Address, method: string) {
    this.address = address;
    this.node = nodeOfAddress(address);
    this.service = serviceOfAddress(address);
    this.method = method;
    this.what = `${address}.${method}`;
    this.argumentsName = `${this.what}: arguments`;
  }
}

let lastService = "";
let lastMethod = "";
let lastName = ".";

/**
 * Returns `bank.transfer`, as the same string object while the same handler runs, so V8 does not hash it again.
 * Together with the cached label in turn-input.ts, this saves 7 % of the instructions of a request from outside, and
 * 1.6 % of those of a message between nodes (bench/README.md, "Counting instructions").
 */
export function handlerName(service: string, method: string): string {
  if (service !== lastService || method !== lastMethod) {
    lastService = service;
    lastMethod = method;
    lastName = `${service}.${method}`;
  }
  return lastName;
}
