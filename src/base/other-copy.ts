/**
 * Several installed copies of maceken in one process, as when a package of a monorepo has its own. Their classes have
 * the same names but are different classes. Copies cooperate where they can: they recognise each other's errors, and
 * share the state that their functions need (`sharedState`). Any other mixing is refused with an error that names the
 * folders of the copies.
 */

/** The global key under which each copy in this process registers its folder. Version 0.1.0 does not register. */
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

/**
 * Registers the copy that an error comes from, by reading its stack, because version 0.1.0 does not register itself.
 */
export function noteCopyOf(error: unknown): void {
  const stack = String((error as Partial<Error> | null)?.stack ?? "");
  const [, file] = /\(?((?:file:\/\/)?[^\s()]*\/dist\/bundle\/[^\s()]*)/.exec(stack.replaceAll("\\", "/")) ?? [];
  const folder = file === undefined ? undefined : folderOf(file);
  if (folder !== undefined && (globalThis as Noted)[copies]?.includes(folder) !== true) note(folder);
}

/** Registers the copy that an object belongs to. `use` has to throw an error of that copy. */
export function noteCopyBy(use: () => unknown): void {
  try {
    use();
  } catch (error) {
    noteCopyOf(error);
  }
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

/**
 * Lets `instanceof` recognise the errors of other copies. Errors of versions before 0.3.0 have no brand, so they are
 * recognised by their own `property` and by a getter that returns `name`.
 */
export function recogniseCopies(type: { readonly prototype: object }, name: string, property: string): void {
  Object.defineProperty(type.prototype, brand, { value: name });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      if (ordinaryHasInstance.call(this as never, value)) return true;
      if (this !== type || typeof value !== "object" || value === null) return false;
      const branded = (value as { [brand]?: unknown })[brand];
      return branded === undefined ? isUnbranded(value, name, property) : branded === name;
    },
  });
}

function isUnbranded(value: object, name: string, property: string): boolean {
  if (!(value instanceof Error) || !Object.hasOwn(value, property)) return false;
  let at = Object.getPrototypeOf(value) as object | null;
  for (let i = 0; i < maxPrototypeDepth && at !== null; i++) {
    const getter = Object.getOwnPropertyDescriptor(at, "name")?.get;
    if (getter !== undefined) return value.name === name;
    at = Object.getPrototypeOf(at) as object | null;
  }
  return false;
}
