/**
 * Makes rate limits count per period. Better Auth resets a counter only after a whole period without a request, so an
 * office or a steady client would reach any limit in the end.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import type { BetterAuthOptions } from "better-auth";
import type { DBAdapter } from "better-auth/adapters";
import { type LoginContext, type RateCounter, whereEqual } from "./context.ts";

/** Beyond this, the oldest counter is dropped. */
const maxCounters = 100_000;
/** A success at these routes is no guess, and sends no mail. */
export const loginRoutes =
  /\/(sign-in\/(email|email-otp|username|phone-number|social|sso)|sign-up\/finish|change-password|two-factor\/verify-.+)$/;
/** Successes cost a hash or a record, so they are limited too, at this multiple. */
const successFactor = 10;

/** Completes the options for the limits of IP addresses. The program's own rules and storage come first. */
export function withAddressLimits(login: LoginContext, options: BetterAuthOptions): BetterAuthOptions {
  const { rateLimit: given = {}, secondaryStorage } = options;
  const customRules = { ...given.customRules };
  // Each page load reads several routes. One for which a plugin has a rule keeps it.
  if (given.max === undefined)
    customRules["/**"] ??= ({ method }, rule) =>
      method === "GET" && rule.max === login.internals.rateLimit.max ? false : rule;

  const counters = new Map<string, RateCounter>();
  async function consume(key: string, { window, max }: { window: number; max: number }) {
    const request = login.request.getStore();
    // The next try after a conflict does not count again.
    if (request?.counter) return { allowed: true, retryAfter: null };
    const now = Date.now();
    if (now >= (counters.get(key)?.endsAt ?? now)) {
      counters.delete(key);
      for (const [oldest, { endsAt }] of counters) {
        if (now < endsAt && counters.size < maxCounters) break;
        counters.delete(oldest);
      }
      counters.set(key, { endsAt: now + window * 1_000, requests: 0, successes: 0 });
    }
    const counter = counters.get(key)!;
    if (counter.requests - counter.successes >= max || counter.requests >= max * successFactor)
      return { allowed: false, retryAfter: Math.ceil((counter.endsAt - now) / 1_000) };
    counter.requests++;
    if (request) request.counter = counter;
    return { allowed: true, retryAfter: null };
  }
  const isInMemory = given.storage === undefined ? !secondaryStorage : given.storage === "memory";
  return { ...options, rateLimit: { ...(isInMemory && { customStorage: { consume } }), ...given, customRules } };
}

/** When the API key that the running request has looked up is admitted again, if its limit refuses it. In ms since 1970. */
const keyOfRequest = new AsyncLocalStorage<{ admittedAtMs?: number | undefined }>();

/** Adds `Retry-After` to a 429. Better Auth has a header of its own for addresses, and none for API keys. */
export async function withRetryAfter<T>(work: () => Promise<T>): Promise<T> {
  const key: { admittedAtMs?: number } = {};
  const answer = await keyOfRequest.run(key, work);
  if (!(answer instanceof Response) || answer.status !== 429 || answer.headers.has("retry-after")) return answer;
  const keySeconds = key.admittedAtMs && Math.max(1, Math.ceil((key.admittedAtMs - Date.now()) / 1_000));
  const seconds = answer.headers.get("x-retry-after") ?? keySeconds;
  if (seconds) answer.headers.set("retry-after", `${seconds}`);
  return answer;
}

type KeyLimit = "rateLimitTimeWindow" | "remaining" | "refillInterval";
type Key = { id: string; createdAt: Date } & Record<"lastRequest" | "lastRefillAt", Date | null> &
  Record<KeyLimit, number | null>;

/** The periods of an API key begin at its creation. Its first lookup in a new period resets its count. */
export function withKeyPeriods(adapter: DBAdapter): DBAdapter {
  async function findOne(query: Parameters<DBAdapter["findOne"]>[0]): Promise<unknown> {
    const key = await adapter.findOne<Key>(query);
    if (query.model !== "apikey" || query.where[0]?.field !== "key" || !key) return key;
    const { createdAt, lastRequest, lastRefillAt, refillInterval, rateLimitTimeWindow: periodMs } = key;
    const now = new Date();
    const periodStart = new Date(+now - (periodMs ? (+now - +createdAt) % periodMs : 0));
    const nextRefillMs = refillInterval ? +(lastRefillAt ?? createdAt) + refillInterval : undefined;
    const request = keyOfRequest.getStore();
    if (request) request.admittedAtMs = key.remaining === 0 ? nextRefillMs : +periodStart + (periodMs ?? 0);
    if (!lastRequest || !periodMs || lastRequest >= periodStart) return key;
    // Of several requests at once, only one resets the count.
    const where = [
      ...whereEqual({ id: key.id }),
      { field: "lastRequest", operator: "lt", value: periodStart } as const,
    ];
    await adapter.updateMany({ model: "apikey", where, update: { requestCount: 0, lastRequest: now } });
    return adapter.findOne(query);
  }
  return { ...adapter, findOne: findOne as DBAdapter["findOne"] };
}
