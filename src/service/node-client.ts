/** The types with which a program calls the services of its own node. Nothing here runs. */
import type { ByKey, ServiceIn, UserOf } from "./kind-types.ts";
import type { Client } from "./messages.ts";

/**
 * For whom, and with which key, `node.client(…)` calls.
 * @example
 * const options: CallOptions = { idempotencyKey: "event 17", user: "ann" };
 */
export interface CallOptions<U = unknown> {
  /**
   * A key of your own, such as the id of a webhook's event. For one call: the same call with this key gets the same answer and does not run again, and
   * a different one throws MK_KEY_REUSED. At most 255 printable ASCII characters.
   */
  readonly idempotencyKey?: string | undefined;
  /** The user for whom the program calls: the handler's `this.turn.sender.user`. The key belongs to this user. */
  readonly user?: U | undefined;
}

/**
 * Calls the services `S` of a node from its own process. The app's `fetch` gets one, and a running node is one.
 * @example
 * const balanceOf = (node: NodeClient<{ bank: Bank }>) =>
 *   node.client("bank").balance("ann");
 */
export interface NodeClient<S> {
  /**
   * A typed client for one of the node's services: `await node.client("counter").add(5)` resolves when the result is durable. Throws MK_USAGE if an
   * option is invalid. If `service` is not a string, each call fails with MK_ADDRESS_INVALID.
   *
   * For a kind, the result is a function of the key: `await node.client("tickets")(org, id).close()`. That function throws MK_ADDRESS_INVALID if a
   * parameter is empty or has more than 512 UTF-16 code units.
   *
   * Work for a caller in this process runs in that caller's `AsyncLocalStorage` context, also through `fetch` and `middleware`: `authenticate`
   * and `status`; the handler with its guards, schemas and aspects, until the caller has the answer; its continuations and messages within the
   * node; and each try of its effects, unless more than 10,000 effects are waiting.
   *
   * Everything else has an empty context: constructors, `born` and `restarted`; timers and their effects; messages of other nodes and requests
   * to the node's own port; live queries; calls without a caller or with several; `onNote`, `onFatal`, `onTakenOver` and metrics; and all that
   * continues after a restart.
   */
  client<K extends keyof S & string>(
    service: K,
    options?: CallOptions<UserOf<S[K]>>,
  ): ByKey<S[K], Client<ServiceIn<S[K]>>, Client<S[K]>>;
}
