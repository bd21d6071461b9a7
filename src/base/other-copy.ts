/**
 * Several installed copies of maceken in one process, as when a package of a monorepo has its own. Their classes have
 * the same names but are different classes. Copies cooperate where they can: they recognise each other's errors, and
 * share the state that their functions need (`sharedState`). Any other mixing is refused with an error that names the
 * folders of the copies.
 */

/** The global key under which each copy in this process registers its folder. */
const copies = Symbol.for("maceken.copies");
type Noted = { [copies]?: string[] };

const maxPrototypeDepth = 100;

/** The folder of the copy that a file belongs to, if it is one of maceken's build. */
function folderOf(file: string): string | undefined {
  const found = /^(?:file:\/\/(?=\/(?!\w:))|file:\/\/\/)?(.*)\/dist\/.*$/.exec(file.replaceAll("\\", "/"));
  return found === null ? undefined : decodeURI(found[1]!);
}

const url = (import.meta as { url?: string }).url;
const ownFolder = url === undefined ? undefined : folderOf(url);
if (ownFolder !== undefined) note(ownFolder);

function note(folder: string): void {
  const noted = (globalThis as Noted)[copies] ?? [];
  if (noted.length === 0) Object.defineProperty(globalThis, copies, { value: noted });
  noted.push(folder);
}

/** Whether `object` is an instance of another class with the same name as `ours`. */
export function isOfAnotherCopy(object: unknown, ours: { readonly name: string }): boolean {
  let at: unknown = object;
  for (let i = 0; i < maxPrototypeDepth && typeof at === "object" && at !== null; i++) {
    const type = Object.getOwnPropertyDescriptor(at, "constructor")?.value as unknown;
    if (typeof type === "function" && type !== ours && type.name === ours.name) return true;
    at = Object.getPrototypeOf(at);
  }
  return false;
}

/** Whether there are several copies in this process, as far as is known. */
export function hasOtherCopies(): boolean {
  return new Set((globalThis as Noted)[copies]).size > 1;
}

export function oneCopyRemedy(): string {
  const found = [...new Set((globalThis as Noted)[copies])];
  const where =
    found.length > 1 ? `There are ${found.length}: ${found.join(" and ")}.` : "`npm ls maceken` lists them.";
  return `Use one copy for everything. ${where} \`npm dedupe\` removes the second one if the versions allow it. In a monorepo, install it once at the top, and make it a peer dependency of shared packages.`;
}

/** Raise this number when the shared state changes incompatibly. Copies with different numbers do not share state. */
const stateVersion = 1;

/** The state of this name, which all copies in this process share. Only the first copy calls `make`. */
export function sharedState<T extends object>(name: string, make: () => T): T {
  const key = Symbol.for(`maceken.${name}.${stateVersion}`);
  const globals = globalThis as { [key]?: T };
  if (globals[key] === undefined) Object.defineProperty(globalThis, key, { value: make() });
  return globals[key]!;
}

const ordinaryHasInstance = Function.prototype[Symbol.hasInstance];
/** A property of errors that names their class. */
const brand = Symbol.for("maceken.class");

/** Lets `instanceof` recognise the errors of other copies. */
export function recogniseCopies(type: { readonly prototype: object }, name: string): void {
  Object.defineProperty(type.prototype, brand, { value: name });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      if (ordinaryHasInstance.call(this as never, value)) return true;
      if (this !== type || typeof value !== "object" || value === null) return false;
      return (value as { [brand]?: unknown })[brand] === name;
    },
  });
}
