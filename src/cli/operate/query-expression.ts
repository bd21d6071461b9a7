/**
 * Evaluates the expression of `maceken query`: TypeScript, in which each service and each kind is a variable. Private fields can be read
 * from outside of their class.
 */
import { fieldsOf } from "../../observe/format/view.ts";
import { isName } from "../../base/address.ts";
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import { visibleLine } from "../../base/visible-text.ts";
import { stripTypes } from "../../compile/text/strip-types.ts";
import { classOfInstance, StandInRecord } from "../../heap/classes/class-registry.ts";

/**
 * Evaluates TypeScript in which each service and each kind is a variable, and private fields can be read from outside
 * of their class. Errors: MK_QUERY_FAILED.
 */
export function evaluate(given: string, services: ReadonlyMap<string, object>, kinds: object = {}): unknown {
  const expression = given.replace(/[;\s]+$/, "");
  const words = new Set(expression.match(/[\p{ID_Start}$_][\p{ID_Continue}$]*/gu));
  const variables = new Map<string, unknown>();
  for (const word of words) {
    const value = canBeVariable(word) ? variableOf(word, services, kinds, expression) : undefined;
    if (value !== undefined) variables.set(word, value);
  }
  try {
    const code = compiled(withPrivates(expression));
    const run = new Function("services", ...variables.keys(), `${code}\nreturn $result;`);
    return run(services, ...variables.values());
  } catch (error) {
    throw asQueryError(error);
  }
}

/** A service hides a global, and both hide a kind. Undefined if the word names no variable of the query. */
function variableOf(word: string, services: ReadonlyMap<string, object>, kinds: object, expression: string): unknown {
  // `services` would also find a key by a text that is not its stored name, such as `_`.
  const service = isName(word) ? services.get(word) : undefined;
  if (word === "kinds") return service === undefined ? kinds : withKinds(service, kinds, expression);
  if (service !== undefined || word in globalThis) return service;
  return Object.getOwnPropertyDescriptor(kinds, word)?.value;
}

/** A service that is called `kinds` keeps its variable. If the expression names a kind, the service seems to have it as a property. */
function withKinds(service: object, kinds: object, expression: string): object {
  const named = Object.getOwnPropertyNames(kinds).filter((name) => expression.includes(name) && !(name in service));
  if (named.length === 0) return service;
  return new Proxy(service, {
    get(_, name) {
      const value: unknown = Reflect.get(named.includes(name as string) ? kinds : service, name);
      return typeof value === "function" && name !== "constructor" ? value.bind(service) : value;
    },
  });
}

/** Iterators are lazy, so the expression may also fail while its result is read. Errors: MK_QUERY_FAILED. */
export function* evaluateItems(items: Iterable<unknown>): Generator<unknown, void> {
  try {
    yield* items;
  } catch (error) {
    throw asQueryError(error);
  }
}

/**
 * The errors from reading keys from disk, which are not the fault of the expression. MK_USAGE says that the files of an
 * earlier turn are gone.
 */
const codesOfFiles: ReadonlySet<string> = new Set([
  "MK_LOG_DAMAGED",
  "MK_LOG_READ_FAILED",
  "MK_DIRECTORY_FORMAT",
  "MK_USAGE",
]);

function asQueryError(error: unknown): unknown {
  if (error instanceof MaceKenError && codesOfFiles.has(error.code)) return error;
  const [message = ""] = (error instanceof Error ? error.message : String(error)).split("\n");
  return new MaceKenError("MK_QUERY_FAILED", message.replace(/^query\.ts:\d+:\d+: /, ""), { cause: error });
}

/** Returns a statement that declares `$result`. */
function compiled(expression: string): string {
  try {
    return stripTypes(`const $result = (${expression}\n);`, "query.ts", "commonjs").code;
  } catch {
    // That error would name the brackets that were added here. Without them, the parser finds the user's own mistake, if there is one.
    stripTypes(/^\s*\{/.test(expression) ? `$result = ${expression}` : expression, "query.ts", "commonjs");
    throw new Error("a query is one expression; to run statements, write (() => { …; return result; })()");
  }
}

function canBeVariable(name: string): boolean {
  // A reserved word cannot be a parameter.
  return name !== "services" && unlessThrown(SyntaxError, () => new Function(name, '"use strict"')) !== undefined;
}

/** Matches `.#name`. It also matches string literals, so that their content is skipped. */
const privateField =
  /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`(?:\\.|[^`\\])*`|\.(#[\p{ID_Start}$_][\p{ID_Continue}$]*)/gsu;
const readers = new Set<string>();

/** Rewrites `bank.#total` to `bank["#total"]`, and defines a getter of that name on `Object.prototype`. */
function withPrivates(expression: string): string {
  return expression.replace(privateField, (text: string, name: string | undefined) => {
    if (name === undefined) return text;
    if (!readers.has(name))
      Object.defineProperty(Object.prototype, name, {
        get(this: object) {
          return fieldsOf(this).find(([field]) => field === name)?.[1];
        },
      });
    readers.add(name);
    return `[${JSON.stringify(name)}]`;
  });
}

/**
 * Without the app, an object has no `valueOf` or `toString` of its class, so `balance > 10` is false for every decimal. JavaScript looks
 * for `Symbol.toPrimitive` before each conversion, so a getter of that name notices them all, and changes none.
 */
export function warnOfConvertedStandIns(): void {
  const warned = new Set<string>();
  Object.defineProperty(Object.prototype, Symbol.toPrimitive, {
    configurable: true,
    get(this: object): undefined {
      const record = classOfInstance(this);
      if (!(record instanceof StandInRecord) || warned.has(record.name)) return undefined;
      warned.add(record.name);
      const cause = `the query converts an instance of ${visibleLine(record.type.name)} to a number or a text without its class`;
      process.stderr.write(`${cause}, so the result may be wrong; add --app FILE\n`);
      return undefined;
    },
    set(this: object, value: unknown) {
      Object.defineProperty(this, Symbol.toPrimitive, { value, configurable: true, enumerable: true, writable: true });
    },
  });
}
