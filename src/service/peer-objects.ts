/**
 * The objects that `peer` and `peerKeys` return. Each has every name, and can still be stored, for example across an `await`. The
 * heap refuses a proxy, so the proxy is the end of the object's prototype chain, and a codec stores the name of the node.
 */
import { addCodec, ValueCodec } from "../codec/value-codec.ts";
import { registerContent } from "../heap/classes/encoded-values.ts";

/**
 * Returns the function that makes such an object for a node. `typeName` is stored, so it never changes. `member` gives the value of
 * each property.
 */
export function definePeerObject(
  typeName: string,
  member: (node: string, name: string) => unknown,
): (node: string) => object {
  const nodes = new WeakMap<object, string>();
  class PeerObject {}
  const get = (_: object, name: string | symbol, object: object): unknown =>
    typeof name === "symbol" || name === "then" || !nodes.has(object) ? undefined : member(nodes.get(object)!, name);
  Object.setPrototypeOf(PeerObject.prototype, new Proxy({}, { get }));
  const make = (node: string): object => {
    const object = new PeerObject();
    nodes.set(object, node);
    return object;
  };
  const storedName = `maceken#${typeName}`;
  const codec = new ValueCodec(
    PeerObject,
    (object) => nodes.get(object),
    make,
    () => storedName,
  );
  registerContent(codec, storedName);
  addCodec(codec);
  return make;
}
