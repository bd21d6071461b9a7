/** The options, flags and commands that MaceKen no longer has, with their successors. A use of one is refused like any unknown name. */
import { nearestName } from "./near-names.ts";

/** A key is the name, after its owner as messages call it. A flag without an owner counts for every command. */
const successors: ReadonlyMap<string, string> = new Map([
  ["maceken frames", "use `maceken calls`"],
  ["--drain-frames", "use --drain-calls"],
  ["--without-ken", "use --without-durability"],
  ["--take-back", "use --take-back-from VERSION, with the version of the app that you undo"],
  ["--cores", "a search runs on one core"],
  ["maceken openapi --key", "the paths of kinds need no example"],
  ["the node drainFrames", "use `drainCalls`"],
  ["the node takeBack", "use `takeBackFrom`, with the version of the app that you undo"],
  ["an effect spacingMs", "use `rate: { count: 1, per }`"],
  ["the app fair", "owners always take turns"],
  ["app(…).http openapi.exampleKey", "the paths of kinds need no example"],
  ["the check cores", "a search runs on one core"],
]);

/** Returns the end of a message about an unknown name: its successor, a similar name, or an empty text. `prefix` begins each name. */
export function hintForUnknown(owner: string, name: string, known: readonly string[], prefix = ""): string {
  const successor = successors.get(`${owner} ${prefix}${name}`) ?? successors.get(prefix + name);
  if (successor !== undefined) return ` any more; ${successor}`;
  const near = nearestName(name, known);
  return near === undefined ? "" : `; did you mean ${prefix}${near}?`;
}
