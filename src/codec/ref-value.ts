/**
 * Refs as values: there is one object for each address, so that ===, Map and Set work. `service/` defines what calling
 * a ref does, and installs it here; codec and heap only need to recognise refs and to make them.
 */
import { isAddress, type Address } from "../base/address.ts";
import { assert } from "../base/assert.ts";
import { isOfAnotherCopy, oneCopyRemedy, sharedState } from "../base/other-copy.ts";

/**
 * The refs of all copies of maceken in this process, so that a ref is the same object whoever makes it. Weak references:
 * anybody may send refs with invented addresses. If nothing holds a ref any more, the next one may be another object.
 */
const { addressOfRef, refOfAddress } = sharedState("refs", () => ({
  addressOfRef: new WeakMap<object, Address>(),
  refOfAddress: new Map<Address, WeakRef<object>>(),
}));
const gone = new FinalizationRegistry<Address>((address) => {
  // Another ref to the address may have been made since.
  if (refOfAddress.get(address)?.deref() === undefined) refOfAddress.delete(address);
});
let makeRef: ((address: Address) => object) | undefined;

export function installRefs(make: (address: Address) => object): void {
  makeRef = make;
}

/** The ref's address, or undefined when the object is not a ref. */
export function refAddress(value: object): Address | undefined {
  return addressOfRef.get(value);
}

/** Explains the refusal of a ref from a copy of maceken that does not share its refs; undefined for any other value. */
export function refOfAnotherCopy(value: unknown): { readonly what: string; readonly remedy: string } | undefined {
  if (typeof value !== "object" || value === null || !isOfAnotherCopy(value, { name: "RefTarget" })) return undefined;
  return { what: "a ref that another copy of maceken has made", remedy: oneCopyRemedy() };
}

/** The ref to this address; undefined when the text is not an address. */
export function refTo(address: string): object | undefined {
  // An address with a known ref has been checked before.
  return refOfAddress.get(address as Address)?.deref() ?? (isAddress(address) ? newRef(address) : undefined);
}

function newRef(address: Address): object {
  assert(makeRef !== undefined, "refs are installed before they are used");
  const made = makeRef(address);
  addressOfRef.set(made, address);
  refOfAddress.set(address, new WeakRef(made));
  gone.register(made, address);
  return made;
}
