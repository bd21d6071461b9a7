/**
 * Declares classes whose values are stored and sent through functions of the program. Checks the declaration and finds
 * the name of the class; encoded-values.ts stores the values.
 */
import { MaceKenError } from "../../base/error.ts";
import { sharedState } from "../../base/other-copy.ts";
import { validateOptions } from "../../base/options.ts";
import { builtInOfPrototype } from "../../codec/built-in.ts";
import { addCodec, codecFor, ValueCodec, type ValueType } from "../../codec/value-codec.ts";
import { shortName } from "./class-record.ts";
import { classOf } from "./class-registry.ts";
import { registerContent } from "./encoded-values.ts";

/**
 * Makes the values of any class storable in fields and sendable in messages: a class of a library, of the engine, or your own. Use it for values that never
 * change, such as amounts, dates and identifiers. Call it in a module that the app imports, so that it runs before the node starts.
 *
 * `encode` returns what is stored or sent instead: a text, an object, another persistent value. `decode` makes an equal value of that, at each start and in
 * each node that receives a message with it. Such a node needs the same call. Both functions must only read.
 *
 * The class's name is stored too. A class that is renamed, also by a bundler that shortens names, needs a static `persistentName`. If several modules call
 * this function for the same class, the first call counts. Errors: MK_CODEC_INVALID.
 *
 * The values of Temporal need no call if it is global, as in Node 26 or with a polyfill that installs itself there. A program that has stored them
 * through a call of its own must keep that call, and so must the nodes that it sends them to.
 *
 * These need no call either: luxon, date-fns, uuid, nanoid, immer, neverthrow, fp-ts, effect 4 (Option, Chunk, Duration, DateTime, BigDecimal,
 * HashMap, `Data.Class`), effect 3 without DateTime, rbush, mnemonist without functions such as comparators, and `@bufbuild/protobuf`. For
 * others, write:
 *
 * - decimal.js, bignumber.js: `persistent(Decimal, { encode: (value) => value.valueOf(), decode: (text) => new Decimal(text) })`
 * - big.js: `persistent(Big, { encode: (value) => value.toJSON(), decode: (text) => new Big(text) })`
 * - dayjs, as a moment in time: `persistent(Object.assign(dayjs, { persistentName: "Dayjs" }), { encode: (day) => day.valueOf(), decode:
 *   (time) => dayjs(time) })`
 * - a polyfill of Temporal that is not global, for each class: `persistent(Temporal.PlainDate, { encode: String, decode: (text) => Temporal.PlainDate.from(text)
 *   })`
 * - immutable, for each collection: `persistent(List, { encode: (items) => [...items], decode: (items) => List(items) })`
 * - a Record of immutable: `persistent(Object.assign(Point, { persistentName: "Point" }), { encode: (point) => point.toObject(), decode:
 *   (fields) => Point(fields) })`
 * - protobufjs: `persistent(Object.assign(Order.ctor, { persistentName: "Order" }), { encode: (order) =>
 *   Uint8Array.from(Order.encode(order).finish()), decode: (bytes) => Order.decode(bytes) })`
 * - URL and URLSearchParams, if you do not change them: as in the example.
 *
 * For Yjs, Automerge and xstate, store their own forms: `encodeStateAsUpdate`, `save` and `getPersistedSnapshot`. Each new version of an
 * immutable collection is stored whole, so use a Map for a large one. Do not compare a library's values by identity: after a restart,
 * `duration === Duration.zero` of effect is false.
 * @example
 * persistent(URL, {
 *   encode: (url) => url.href,
 *   decode: (href) => new URL(href),
 * });
 */
export function persistent<T, V>(
  type: { readonly prototype: T },
  codec: { readonly encode: (value: T) => V; readonly decode: (stored: NoInfer<V>) => T },
): void {
  const given = checkedType(type);
  const call = `persistent(${shortName(nameOf(given))}, …)`;
  // A codec of another library has further members.
  if (codec?.constructor === Object)
    validateOptions(call, codec, { encode: "a function", decode: "a function" }, "MK_CODEC_INVALID");
  if (typeof codec?.encode !== "function" || typeof codec.decode !== "function")
    throw new MaceKenError("MK_CODEC_INVALID", `${call} was called without the functions \`encode\` and \`decode\``);
  if (codecFor(given) !== undefined) return;
  if (classOf(given)?.isStored === true)
    throw new MaceKenError(
      "MK_CODEC_INVALID",
      `${call} was called when instances of the class had been stored or loaded in another way`,
      { remedy: "Call it in the module that declares the class, or in another one that the app imports." },
    );
  const declaration: Declaration = { type: given, encode: codec.encode as Convert, decode: codec.decode as Convert };
  shared.declarations.push(declaration);
  for (const declareIn of shared.copies) declareIn(declaration);
}

type Convert = (value: never) => unknown;
interface Declaration {
  readonly type: ValueType;
  readonly encode: Convert;
  readonly decode: Convert;
}

/** What was declared through any copy of maceken in this process, and how each copy learns of it. */
const shared = sharedState("persistent", () => ({
  declarations: [] as Declaration[],
  copies: [] as ((declaration: Declaration) => void)[],
}));
shared.copies.push(declare);
for (const each of shared.declarations) declare(each);

function declare({ type, encode, decode }: Declaration): void {
  if (codecFor(type) !== undefined) return;
  const values = new ValueCodec(type, encode, decode, () => nameOf(type));
  registerContent(values, classOf(type)?.compiledName ?? nameOf(type));
  addCodec(values);
}

function checkedType(type: { readonly prototype: unknown }): ValueType {
  const prototype: unknown = type?.prototype;
  if (typeof prototype !== "object" || prototype === null)
    throw new MaceKenError("MK_CODEC_INVALID", "persistent(…) was called with something else than a class");
  const given = type as ValueType;
  const name = shortName(nameOf(given));
  // In the next build, a minifier may give this name to another class.
  if (name.length < 2)
    throw new MaceKenError(
      "MK_CODEC_INVALID",
      `persistent(…) was called with a class ${name === "" ? "without a name" : `called ${name}, as a minifier names classes`}`,
      { remedy: 'Name it yourself: persistent(Object.assign(theClass, { persistentName: "Amount" }), { … }).' },
    );
  if (builtInOfPrototype(prototype) !== undefined)
    throw new MaceKenError("MK_CODEC_INVALID", `persistent(${name}, …) was called, but a ${name} is stored as it is`, {
      remedy: "Remove the call.",
    });
  return given;
}

function nameOf(type: ValueType): string {
  const name = classOf(type)?.name ?? (Object.hasOwn(type, "persistentName") ? type.persistentName : type.name);
  return String(name ?? "");
}
