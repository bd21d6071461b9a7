/** The database adapter that Better Auth calls. It runs outside of turns, and gives each query to the scope of its async context. */
import { AsyncLocalStorage } from "node:async_hooks";
import type { BetterAuthOptions } from "better-auth";
// A named import would fail with an old version before its check can explain why.
import * as adapters from "better-auth/adapters";
import { type CallOptions, type Client, validateOptions } from "maceken";
import { adapterQueries } from "./queries.ts";
import { ResultCache } from "./result-cache.ts";
import { loginSchemaOf, type MaceKenAdapterOptions } from "./schema.ts";
import type { LoginSchema, StepRunner } from "../steps/steps.ts";
import type { Logins } from "../store/logins.ts";
import { Autocommit, type StepScope } from "./transaction.ts";

/**
 * Returns the client of a key of `Logins`. It is called for each query, so the node may start after the adapter was made.
 * @group Supporting types
 */
export type LoginsClient = (options: CallOptions<never>) => Pick<Client<Logins>, "read" | "write" | "unchanged">;

/**
 * What `macekenAdapter` returns: the option `database` of `betterAuth`.
 * @group Supporting types
 */
export interface MaceKenAdapter {
  /** Better Auth calls this with its options. */
  (options: BetterAuthOptions): adapters.DBAdapter;
  /**
   * Makes all that Better Auth reads and writes during `work` one serializable transaction. Nothing is written if `work` throws, or
   * returns a `Response` with a status of 500 or more. After a conflict, `work` runs again, with its hooks and mails. After five
   * conflicts, the promise is rejected with a Rejection whose code is "LOGIN_CONFLICT".
   */
  atomically<T>(work: () => Promise<T>): Promise<T>;
  /**
   * Reuses the result of `work` for up to a minute. Each use checks that the records that `work` has read are unchanged, so a
   * revocation acts on the next request. `key` must contain all else that the result depends on, such as the cookie and the tenant.
   * A result is not kept if `work` has written, counted, listed or missed a record. Callers share the result, and must not change it.
   */
  remember<T>(key: string, work: () => Promise<T>): Promise<T>;
}

/**
 * Makes a key of `Logins` the database of Better Auth. A write is durable when its promise resolves. A duplicate of a unique field
 * is refused with a Rejection whose code is MK_NOT_UNIQUE.
 * @example
 * const product = app({ version: 1 })
 *   .keyed("logins/:realm", Logins)
 *   .keyed("logins/:realm/loginRows/:id", LoginRow);
 * const system = await startSystem({ product });
 * // In production, use node.client("logins", options)("main").
 * const database = macekenAdapter((options) =>
 *   system.client("product/logins", options)("main"),
 * );
 */
export function macekenAdapter(connect: LoginsClient, settings: MaceKenAdapterOptions = {}): MaceKenAdapter {
  validateOptions("macekenAdapter", settings, { expireUnused: "a boolean", revokeOnChange: "a boolean" });
  const autocommit = new Autocommit(() => connect({}));
  const cache = new ResultCache(autocommit);
  const scopes = new AsyncLocalStorage<StepScope>();
  const currentScope = (): StepScope => scopes.getStore() ?? autocommit;

  async function atomically<T>(work: () => Promise<T>): Promise<T> {
    let failedResponse: T | undefined;
    try {
      return await currentScope().transaction(async (scope) => {
        const value = await scopes.run(scope, work);
        // Better Auth's router turns an exception into such a response.
        if (!(value instanceof Response && value.status >= 500)) return value;
        failedResponse = value;
        throw value;
      });
    } catch (error) {
      if (failedResponse !== undefined && error === failedResponse) return failedResponse;
      throw error;
    }
  }

  function remember<T>(key: string, work: () => Promise<T>): Promise<T> {
    // An enclosing transaction or `remember` has to see what the work reads.
    if (currentScope() !== autocommit) return work();
    return cache.get(key, (scope) => scopes.run(scope, work));
  }

  function databaseFor(options: BetterAuthOptions): adapters.DBAdapter {
    let derived: LoginSchema | undefined;
    const create = (run: StepRunner, enclosingScope: () => StepScope): adapters.DBAdapter =>
      adapters.createAdapterFactory({
        config: {
          adapterId: "maceken",
          adapterName: "MaceKen",
          supportsArrays: true,
          transaction: (work) => enclosingScope().transaction((scope) => work(create(scope.run, () => scope))),
        },
        adapter: (helpers) => adapterQueries(run, (derived ??= loginSchemaOf(helpers, settings)), helpers),
      })(options);
    // A request counts towards its rate limit even if its transaction is undone, and that counter must cause no conflicts.
    const rateLimits = options.rateLimit?.modelName ?? "rateLimit";
    const run: StepRunner = (schema, step) =>
      (step.model === rateLimits ? autocommit : currentScope()).run(schema, step);
    return create(run, currentScope);
  }

  return Object.assign(databaseFor, { atomically, remember });
}
