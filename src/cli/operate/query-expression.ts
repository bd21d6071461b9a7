/**
 * Evaluates the expression of `maceken query`: TypeScript, in which each service is a variable. Private fields can be read
 * from outside of their class, and iterators have the methods of newer versions of Node.
 */
import { MaceKenError } from "../../base/error.ts";
import { stripTypes } from "../../compile/text/strip-types.ts";
import { fieldsOf } from "../../observe/format/view.ts";

/** Errors: MK_QUERY_FAILED. */
export function evaluate(given: string, services: ReadonlyMap<string, object>): unknown {
  supplyIteratorMethods();
  const expression = given.replace(/[;\s]+$/, "");
  const words = new Set(expression.match(/[\p{ID_Start}$_][\p{ID_Continue}$]*/gu));
  const names = [...words].filter((word) => services.has(word) && canBeVariable(word));
  try {
    const code = compiled(withPrivates(expression));
    const run = new Function("services", ...names, `${code}\nreturn $result;`);
    return run(services, ...names.map((name) => services.get(name)));
  } catch (error) {
    const [message = ""] = (error instanceof Error ? error.message : String(error)).split("\n");
    throw new MaceKenError("MK_QUERY_FAILED", message.replace(/^query\.ts:\d+:\d+: /, ""), { cause: error });
  }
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
  if (name === "services") return false;
  try {
    new Function(name, '"use strict"');
    return true;
  } catch {
    return false; // A word of the language.
  }
}

/** Texts are left as they are. */
const privateField =
  /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`(?:\\.|[^`\\])*`|\.(#[\p{ID_Start}$_][\p{ID_Continue}$]*)/gsu;
const readers = new Set<string>();

/** `bank.#total` as `bank["#total"]`, which every object answers. */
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

/** Node 20 lacks them. All data are finite, so lists can do the work. */
function supplyIteratorMethods(): void {
  const prototype = Object.getPrototypeOf(Object.getPrototypeOf([][Symbol.iterator]())) as Record<string, unknown>;
  const supply = (name: string, run: (items: unknown[], args: never[]) => unknown): void => {
    if (name in prototype) return;
    const value = function (this: Iterable<unknown>, ...args: never[]): unknown {
      return run([...this], args);
    };
    Object.defineProperty(prototype, name, { value, configurable: true, writable: true });
  };
  supply("toArray", (items) => items);
  supply("take", (items, [count]) => items.slice(0, count).values());
  supply("drop", (items, [count]) => items.slice(count).values());
  for (const name of ["map", "filter", "flatMap"] as const)
    supply(name, (items, args) => (items[name] as (...args: never[]) => unknown[])(...args).values());
  for (const name of ["reduce", "forEach", "some", "every", "find"] as const)
    supply(name, (items, args) => (items[name] as (...args: never[]) => unknown)(...args));
}
