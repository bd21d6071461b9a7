/** What the parts of `tenantLogin` share: the options, Better Auth, and the state of the running request. */
import { AsyncLocalStorage } from "node:async_hooks";
import { createHmac } from "node:crypto";
import type { Auth, AuthContext, User, Where } from "better-auth";
import { type MaceKenAdapter, macekenAdapter } from "../adapter/adapter.ts";
import type { TenantLoginOptions } from "./options.ts";
import type { StoredMail } from "./outbox.ts";
import { WriteGate } from "./write-gate.ts";

export type BetterAuthApi = typeof import("better-auth/api") & typeof import("better-auth/cookies");

/** The requests of one IP address to one route, in one period. */
export type RateCounter = { readonly endsAt: number; requests: number; successes: number };

export class LoginContext {
  readonly options: TenantLoginOptions;
  readonly api: BetterAuthApi;
  /** One object for all tries of a request, with the mails of the current try. Calls of `auth.api` have none. */
  readonly request = new AsyncLocalStorage<{ mails: StoredMail[]; counter?: RateCounter }>();
  readonly gate = new WriteGate();
  readonly database: MaceKenAdapter;
  /** These two are set when Better Auth has started, which is before any hook runs. */
  auth!: Auth;
  internals!: AuthContext;

  constructor(options: TenantLoginOptions, api: BetterAuthApi) {
    this.options = options;
    this.api = api;
    const { store, expireUnused } = options;
    const guarded = this.gate.guard(store, () => this.request.getStore());
    this.database = macekenAdapter(guarded, { expireUnused, revokeOnChange: true });
  }

  sign(text: string): string {
    return createHmac("sha256", this.options.secret).update(text).digest("base64url");
  }

  /** Encrypts a value with a key that follows from the login's secret and from `purpose`. */
  async seal(purpose: string, value: unknown): Promise<string> {
    const { symmetricEncrypt } = await import("better-auth/crypto");
    return symmetricEncrypt({ key: this.sign(`secret of a ${purpose}`), data: JSON.stringify(value) });
  }

  async unseal<T>(purpose: string, data: string): Promise<T> {
    const { symmetricDecrypt } = await import("better-auth/crypto");
    return JSON.parse(await symmetricDecrypt({ key: this.sign(`secret of a ${purpose}`), data })) as T;
  }

  /** The key is a hash, so that the address is not stored. */
  guessesOf(account: string): ReturnType<TenantLoginOptions["guesses"]> {
    return this.options.guesses(this.sign(`guesses ${account.toLowerCase()}`));
  }

  refusal(message: string, code = "REFUSED", details?: object): Error {
    return new this.api.APIError("BAD_REQUEST", { code, message, details });
  }

  /** Unlike `getSessionFromCtx`, this lets plugins such as `bearer` read their headers. */
  async userWith(headers: Headers | undefined): Promise<User | undefined> {
    return headers && (await this.auth.api.getSession({ headers, query: { disableRefresh: true } }))?.user;
  }

  find<T>(model: string, fields: Readonly<Record<string, string>>): Promise<T | null> {
    return this.internals.adapter.findOne<T>({ model, where: whereEqual(fields) });
  }

  async remove(model: string, fields: Readonly<Record<string, string>>): Promise<void> {
    await this.internals.adapter.deleteMany({ model, where: whereEqual(fields) });
  }

  async roleOf(userId: string, organizationId: string): Promise<string | undefined> {
    return (await this.find<{ role: string }>("member", { userId, organizationId }))?.role;
  }
}

export function loginError(status: number, code: string, message: string, details?: object): Response {
  return Response.json({ code, message, details }, { status });
}

export function invalidLink(login: LoginContext, organizationId?: string): Error {
  return login.refusal("This link is no longer valid. Ask for a new one.", "INVALID_TOKEN", { organizationId });
}

export function whereEqual(fields: Readonly<Record<string, string>>): Where[] {
  return Object.entries(fields).map(([field, value]) => ({ field, value }));
}

/** The plugin `admin` ends the sessions of a banned user, but leaves their API keys. */
export function isBanned({ banned, banExpires }: User & { banned?: boolean; banExpires?: Date | null }): boolean {
  return banned === true && (!banExpires || banExpires > new Date());
}
