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
const addressPattern = new RegExp(`^${name}/${name}$`);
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

/** Where a message goes, taken apart once: a string that is made again in each turn is hashed again for each lookup. */
export class MethodAddress {
  readonly address: Address;
  readonly node: string;
  readonly service: string;
  readonly method: string;
  /** For people: `shop/bank.transfer`, and what errors call its arguments. */
  readonly what: string;
  readonly argumentsName: string;
  /** Service and method as a request has them, once one was sent to another node. */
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

/** `bank.transfer`: the same string as long as the same handler runs. */
export function handlerName(service: string, method: string): string {
  if (service !== lastService || method !== lastMethod) {
    lastService = service;
    lastMethod = method;
    lastName = `${service}.${method}`;
  }
  return lastName;
}
