/**
 * Stores a method by its name. Continuations and timers take methods of the service itself, also its #private ones,
 * which the class registry can reach.
 */
import { MaceKenError } from "../../base/error.ts";
import { storedArrow } from "../../heap/classes/stored-arrows.ts";
import { classOfService, type Handler, findMethod } from "../../service/service-class.ts";

/**
 * What is stored of a continuation: a method's name, and the arguments `given` with it. If the continuation is an arrow
 * function that calls the method, the arguments that the arrow adds follow these. Errors: MK_CONTINUATION_ANONYMOUS,
 * MK_CONTINUATION_FOREIGN.
 */
export function storedContinuation(
  service: object,
  continuation: unknown,
  given: readonly unknown[],
  where: string,
): readonly [name: string, args: readonly unknown[]] {
  const arrow = storedArrow(continuation);
  if (arrow === undefined) return [continuationName(service, continuation, where), given];
  return [continuationName(service, arrow.method, where), [...given, ...arrow.added]];
}

/** The name under which `method` can be found again on `service`. Errors: MK_CONTINUATION_ANONYMOUS, MK_CONTINUATION_FOREIGN. */
function continuationName(service: object, method: unknown, where: string): string {
  if (typeof method !== "function")
    throw new MaceKenError("MK_CONTINUATION_ANONYMOUS", `${where} was given ${typeof method}, not a method`);
  const name = (method as Handler).name;
  if (findMethod(service, name) === method) return name;
  // A method has no `prototype` property, and its source text begins with its name. That tells it from an arrow
  // function written in the call.
  const looksLikeMethod =
    name !== "" &&
    !name.startsWith("bound ") &&
    !Object.hasOwn(method, "prototype") &&
    isMethodText(method as Handler, name);
  const foreign = `${where} was given ${name}, which is not a method of ${classOfService(service).name}`;
  if (looksLikeMethod) throw new MaceKenError("MK_CONTINUATION_FOREIGN", foreign);
  const given = name === "" ? "an anonymous function" : `the function ${name}`;
  throw new MaceKenError("MK_CONTINUATION_ANONYMOUS", `${where} was given ${given}`);
}

function isMethodText(method: Handler, name: string): boolean {
  const text = Function.prototype.toString.call(method).trimStart();
  return text.startsWith(name) || text.startsWith(`async ${name}`) || text.startsWith(`*${name}`);
}
