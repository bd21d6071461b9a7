/**
 * `node.client("bank")`: calls a service of a node in this process from outside its turns. Each call runs at most once
 * and returns an ordinary promise, which resolves when the turn is durable. Arguments and results are copied, as in any
 * message.
 */
import "../../base/async-context-node.ts";
import { type AsyncContext, callInContext, enterContext } from "../../base/async-context.ts";
import type { Outcome } from "../../base/rejection.ts";
import { keyNotAString } from "../../base/service-key.ts";
import { type OptionTypes, validateOptions } from "../../base/options.ts";
import { isImmutable } from "../../codec/primitive.ts";
import { ownCopy } from "../../heap/own-copy.ts";
import type { ExternalRequest } from "../../kernel/contract/kernel-input.ts";
import { callingEffects } from "../effects/effect-context.ts";
import { validateIdempotencyKey } from "../http/idempotency-key.ts";
import type { StatusChooser } from "../http/chosen-status.ts";
import type { HideBug } from "../http/hidden-bugs.ts";
import { forCaller, forFrameworks } from "./call-errors.ts";
import { methodProxy } from "./method-proxy.ts";
import { callerOf } from "../http/user.ts";
import { copyArguments } from "../../turn/state/payload.ts";
import type { CallOptions } from "../../service/node-client.ts";

const callOptionTypes: OptionTypes<CallOptions> = { idempotencyKey: "a string", user: "anything" };

/** Call it where the program passes the options, because the client of a key is only made later. Errors: MK_USAGE. */
export function validateCallOptions(options: CallOptions | undefined): void {
  validateOptions("the client", options, callOptionTypes);
}

/** Errors: MK_USAGE if an option is invalid. */
export function localClient(
  service: string,
  submit: (request: Omit<ExternalRequest, "kind" | "request">, answered: (outcome: Outcome<unknown>) => void) => void,
  options?: CallOptions,
  activeTrace?: () => string | undefined,
  statusOf?: StatusChooser,
  hideBug?: HideBug,
): object {
  const { idempotencyKey, user } = options ?? {};
  const key = idempotencyKey === undefined ? undefined : validateIdempotencyKey(idempotencyKey);
  const known = user === undefined ? undefined : callerOf(user);
  /**
   * Waits two microtasks. By then the caller awaits this function, so the engine's async stack trace includes the
   * caller.
   */
  async function fail(error: unknown, context: AsyncContext | undefined): Promise<never> {
    await await undefined;
    throw forCaller(
      hideBug === undefined ? error : forFrameworks(error, hideBug),
      fail,
      enterContext(context, () => statusOf?.(error)),
    );
  }
  // Not an async function: a second promise for each call would take a twentieth of its time.
  return methodProxy(function call(method, args) {
    let resolve!: (answer: unknown) => void;
    const promise = new Promise((given) => {
      resolve = given;
    });
    let ofCaller: AsyncContext | undefined;
    const answered = (outcome: Outcome<unknown>): void => {
      const answer = outcome.ok ? outcome.value : outcome.error;
      try {
        const own = key === undefined ? answer : ownCopy(answer);
        resolve(outcome.ok ? own : fail(own, ofCaller));
      } catch (error) {
        resolve(fail(error, ofCaller));
      }
    };
    try {
      // An exception in a step of the kernel would end the process.
      if (typeof service !== "string") throw keyNotAString(service);
      const copy = args.every(isImmutable) ? args : copyArguments(args, `${service}.${method}`);
      // The state of the node may keep both the user, with the call, and the answer to a key.
      const caller = typeof known?.user === "object" ? { ...known, user: ownCopy(known.user) } : known;
      const trace = activeTrace?.();
      const effects = callingEffects();
      callInContext((context) => {
        ofCaller = context;
        submit({ service, method, args: copy, via: "client", key, caller, trace, context, effects }, answered);
      }, true);
    } catch (error) {
      return Promise.reject(forCaller(error, call, statusOf?.(error)));
    }
    return promise;
  });
}
