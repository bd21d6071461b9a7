/**
 * `durable`: marks a function of a module as one that may wait in a turn. The compiler does the work; at run time only
 * a check remains.
 */
import { compileRemedy } from "../base/compile-remedy.ts";
import { MaceKenError } from "../base/error.ts";

/**
 * Makes an async function of a module usable in handlers: like an async method of a service, it continues after a restart where it was waiting.
 * Outside of handlers it is an ordinary async function. Throws MK_NOT_COMPILED if the module was not compiled by MaceKen.
 *
 * In all async functions of a service, `this.turn.sender` stays the caller after each `await`, and `this.turn.now()` is the time of the
 * current turn. A handler that never has to wait is a single turn, at hardly any extra cost.
 * @example
 * const canPay = durable(
 *   async (bank: Ref<Bank>, name: string) => (await bank.balance(name)) > 0,
 * );
 * class Shop extends Service {
 *   readonly bank = ref<Bank>("bank/bank");
 *   async order(name: string) {
 *     if (!(await canPay(this.bank, name)))
 *       throw new Rejection("insufficient funds");
 *   }
 * }
 */
export function durable<A extends unknown[], R>(run: (...args: A) => Promise<R>): (...args: A) => Promise<R>;
export function durable(run: unknown, isCompiled?: number): unknown {
  if (isCompiled === undefined)
    throw new MaceKenError("MK_NOT_COMPILED", "a function that was passed to `durable` was not compiled by MaceKen", {
      remedy: compileRemedy(),
    });
  return run;
}
