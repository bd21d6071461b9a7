/**
 * Programs pass objects of their own as options, and the first releases ignored the properties that they did not know. So an option that was added
 * later may meet a *foreign* value: a setting of the program with the same name and another type. It is ignored with a warning. An app with
 * `defaults` refuses foreign values and unknown names.
 */
import { MaceKenError } from "../base/error.ts";
import { nearestName } from "../base/near-names.ts";

/**
 * Options whose members `Later` may be the program's own, with any type. TypeScript still checks those that are written in the call itself.
 * `Read` keeps the type in `Parameters<typeof f>` as it is: see `Widened`.
 * @group Supporting types
 */
export type OrEarlier<Options, Later extends string, Read = never> =
  | Options
  | (unknown extends Read ? never : Omit<Options, Later> & object);

/**
 * The type of a parameter that takes `Options`, whose members `Later` may be the program's own. It needs no overloads, which
 * would lose the function's type parameters in `promise.then(f)` and in generic wrappers. The function declares `Use extends unknown = null`,
 * which tells three uses apart:
 *
 * - In `Parameters<typeof f>`, and inside a function of the type `typeof f`, `Use` has its constraint. The type is just `Options`.
 * - A call infers `Use` from `constructor`, which every object has, although that branch is never taken. TypeScript checks the later
 *   options that are written in the call itself. `Earlier` is any further type that a call may pass.
 * - With type arguments, `Use` has its default, both in a call and in `Parameters<typeof f<T>>`. Only `any` lets the first pass its own
 *   values, and the second read the options.
 * @group Supporting types
 */
export type OptionsParameter<Options, Later extends string, Use, Earlier = never> =
  | UnlessNever<Exclude<Use, null>, Options>
  | (Use extends unknown
      ? unknown extends Use
        ? Options
        : Use extends null
          ? Omit<Options, Later> & { readonly [Name in Later]?: any } & object
          : Use extends never
            ? { constructor: Use }
            : ([Later] extends [never] ? Options : OrEarlier<Options, Later>) | Earlier
      : never);

/**
 * The result of a function with an `OptionsParameter`, which is just `Result` in every call. While `Use` is unresolved, `Erased` is accepted
 * too. So a function that is not generic can have the type `typeof f`, as it could in 0.6.0, whose overloads made TypeScript erase the
 * type parameters.
 * @group Supporting types
 */
export type OrErased<Result, Erased, Use> = Result | UnlessNever<Exclude<Use, unknown>, Erased>;

/**
 * The counterpart of `OrErased` for a parameter, whose type is intersected with it. It is `unknown` in every call, and so changes nothing.
 * @group Supporting types
 */
export type AndErased<Erased, Use> = Use extends unknown ? (unknown extends Use ? Erased : unknown) : never;

/** This accepts a `T` even while `Use` is unresolved, so a wrapper can give its parameter a default. */
type UnlessNever<Use, T> = Use extends unknown ? T : never;

/** The type of an option that was added later: its name for people, and whether a value is meant for the option. It may still be invalid. */
export type OptionType = readonly [name: string, has: (value: unknown) => boolean];

/** For each option its type, or null if no value is foreign to it. */
export type OptionTypes<Options> = { readonly [Name in keyof Options]-?: OptionType | null };

export const aString: OptionType = ["a string", (value) => typeof value === "string"];
export const aBoolean: OptionType = ["true or false", (value) => typeof value === "boolean"];
export const aNumber: OptionType = ["a number", (value) => typeof value === "number"];
export const aNumberOrDigits: OptionType = [
  "a number",
  (value) => typeof value === "number" || (typeof value === "string" && /^\d+$/.test(value)),
];

/** An object that has all `required` members, or only members of this option. */
export function anObjectWith(required: readonly string[], optional: readonly string[] = []): OptionType {
  const has = (value: unknown): boolean => {
    if (typeof value !== "object" || value === null) return false;
    const names = Object.keys(value);
    const hasNoOthers = names.every((name) => required.includes(name) || optional.includes(name));
    return required.every((name) => name in value) || (names.length > 0 && hasNoOthers);
  };
  return [`an object with \`${required.join("` and `")}\``, has];
}

/** A property that is not taken as an option. Its value is never shown, because it may be a secret. */
export type StrayOption =
  | { readonly kind: "unknown"; readonly name: string; readonly known: readonly string[] }
  | { readonly kind: "foreign"; readonly name: string; readonly type: string };

type TypeTable = Readonly<Record<string, OptionType | null>>;

export function findStrays(options: unknown, types: TypeTable): StrayOption[] {
  if (typeof options !== "object" || options === null) return [];
  const known = Object.keys(types);
  const unknown = Object.keys(options).filter((name) => !known.includes(name));
  const foreign = Object.entries(types).flatMap(([name, type]): StrayOption[] => {
    const value: unknown = Reflect.get(options, name);
    return type === null || value === undefined || type[1](value) ? [] : [{ kind: "foreign", name, type: type[0] }];
  });
  return [...foreign, ...unknown.map((name): StrayOption => ({ kind: "unknown", name, known }))];
}

/** The options with undefined for each foreign value. The copy inherits from them, because they may have getters. */
export function withoutForeign<Options>(options: Options, strays: readonly StrayOption[]): Options {
  const foreign = strays.filter(({ kind }) => kind === "foreign");
  if (foreign.length === 0) return options;
  const cleared = Object.fromEntries(foreign.map(({ name }) => [name, undefined]));
  return Object.setPrototypeOf({ ...options, ...cleared }, options as object);
}

/** The code with which stray options are refused; false if they are ignored. */
type Refusal = "MK_APP_INVALID" | "MK_SERVICE_INVALID" | "MK_USAGE" | false;

/** `what` names the owner of the options, such as "the effect mail". */
export function reportStrays(what: string, strays: readonly StrayOption[], refusal: Refusal): void {
  for (const stray of strays) {
    if (refusal !== false) throw refusalOf(what, stray, refusal);
    if (stray.kind === "foreign") warnOfIgnored(what, stray.name, stray.type);
  }
}

function refusalOf(what: string, stray: StrayOption, code: Exclude<Refusal, false>): MaceKenError {
  const remedy = "Correct the option, or keep your own settings in another object.";
  if (stray.kind === "foreign")
    return new MaceKenError(code, `\`${stray.name}\` of ${what} must be ${stray.type}`, { remedy });
  const near = nearestName(stray.name, stray.known);
  const hint = near === undefined ? "" : `; did you mean ${near}?`;
  return new MaceKenError(code, `${what} has no option ${JSON.stringify(stray.name)}${hint}`, { remedy });
}

/** Reports the stray options, and returns the options without their foreign values. */
export function screenOptions<Options>(
  what: string,
  options: Options,
  types: TypeTable,
  refusal: Refusal = false,
): Options {
  const strays = findStrays(options, types);
  reportStrays(what, strays, refusal);
  return withoutForeign(options, strays);
}

/** Each warning is printed once, and none after this many. */
const maxWarnings = 100;
const warned = new Set<string>();

export function warnOfIgnored(what: string, name: string, type: string): void {
  const warning = `\`${name}\` of ${what} is ignored, because it is not ${type}. If it is a setting of your own, keep it out of the options`;
  if (warned.has(warning) || warned.size >= maxWarnings) return;
  warned.add(warning);
  // A "MaceKenWarning" would fail `maceken upgrade --strict` for a program that has always passed it.
  (globalThis as WithWarnings).process?.emitWarning?.(warning, "MaceKenOptionWarning");
}

export interface WithWarnings {
  readonly process?: { emitWarning?(warning: string, type: string): void };
}
