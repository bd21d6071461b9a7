/**
 * The base class of services. Its fields persist; its one member is `turn`.
 */
import { MaceKenError } from "../base/error.ts";
import { describeAs } from "../codec/value-path.ts";
import { declareEmptyBase } from "../heap/classes/bare-instances.ts";
import { registerClass } from "../heap/classes/class-registry.ts";
import { isOfAnotherCopy, oneCopyRemedy } from "../base/other-copy.ts";
import { runningTurn, type Outside, type Turn } from "./turn-context.ts";

declare const outsideBrand: unique symbol;
declare const userBrand: unique symbol;

/**
 * The base class of services. Fields are durable state. Methods that are listed in `static readonly messages` can be called by others: each turn
 * either completes and is saved to disk, or has no effect at all.
 *
 * The constructor and `born()` run once, when the service is created; `restarted()` runs after each restart, and `upgraded(from)` after the app's
 * `version` was raised. `O` is the type of the effects that the service uses, and `U` of the users who call it over HTTP.
 *
 * Static fields and variables of modules are not stored. A node warns once about each that a turn changes, unless its name contains `cache` or
 * `memo`.
 * @example
 * class Counter extends Service {
 *   static readonly messages: Messages<Counter> = { add: true };
 *   total = 0;
 *   add(by: number): number {
 *     return (this.total += by);
 *   }
 * }
 */
export abstract class Service<O extends Outside = {}, U = unknown> {
  declare protected readonly [outsideBrand]: O;
  declare protected readonly [userBrand]: U;

  /** Time, random numbers, timers, effects and more, for the call that is running. Throws MK_NO_TURN outside of handlers. */
  protected get turn(): Turn<O, U> {
    return runningTurn("this.turn").facadeOf(this) as unknown as Turn<O, U>;
  }
}

// This class is not compiled, but compiled classes extend it: the heap must know that it has no fields of its own.
registerClass(Service, "maceken#Service");
declareEmptyBase(Service);
describeAs(Service, "a service; send ref(this) instead");

/** The error for a factory of the service `name` that returned `found`, which is not a service. */
export function notAService(name: string, found: object): MaceKenError {
  const what = `the factory of ${name} returned ${found.constructor?.name || "an object"}`;
  const isOther = isOfAnotherCopy(found, Service);
  return isOther
    ? new MaceKenError("MK_SERVICE_INVALID", `${what}, which extends Service of another copy of maceken`, {
        remedy: oneCopyRemedy(),
      })
    : new MaceKenError("MK_SERVICE_INVALID", `${what}, which does not extend Service`);
}
