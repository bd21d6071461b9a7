/**
 * A transactional outbox for the login's mails. A mail is stored in the transaction that causes it, and deleted when `sendMail` has taken
 * it. It is encrypted, because its link can open an account. Each process looks for the mails that a crash or a failure has left behind.
 */
import { randomUUID } from "node:crypto";
import { isRejection } from "maceken";
import type { LoginContext } from "./context.ts";
import type { LoginMail, MailContent } from "./options.ts";

// A test runner that fakes the timers later must not stop the search.
const { setTimeout } = globalThis;

const model = "macekenMail";
export const outboxTables = {
  [model]: { fields: { sealed: { type: "string" }, createdAt: { type: "date" }, dueAt: { type: "date" } } },
} as const;

export type StoredMail = { id: string; sealed: string; createdAt: Date; dueAt: Date };

const searchMs = 3_000;
/** A try has a lease until `dueAt`. The lease is as long as the mail is old, within these bounds, which gives an exponential backoff. */
const leaseMs = { min: 10_000, max: 600_000 };
/** Shorter than a node remembers the idempotency key of a mail. */
const maxAgeMs = 21 * 3_600_000;

/** A slow `sendMail` may outlast its lease. */
const underWay = new Set<string>();

/** Inside a request, the mail leaves after the commit. */
export async function postMail(login: LoginContext, content: MailContent): Promise<void> {
  const sealed = await login.seal("mail", { ...content, idempotencyKey: randomUUID() });
  const data = { sealed, createdAt: new Date(), dueAt: new Date(Date.now() + leaseMs.min) };
  const mail = await login.internals.adapter.create<StoredMail>({ model, data });
  const request = login.request.getStore();
  if (request === undefined) await deliverMail(login, mail);
  else request.mails.push(mail);
}

/** Throws only a Rejection of `sendMail`, which is final. After any other failure, the mail is tried again. */
export async function deliverMail(login: LoginContext, { id, sealed, createdAt }: StoredMail): Promise<void> {
  if (underWay.has(sealed)) return;
  underWay.add(sealed);
  try {
    await login.options.sendMail(await login.unseal<LoginMail>("mail", sealed));
    await login.remove(model, { id });
  } catch (error) {
    const isFinal = isRejection(error) || Date.now() - +createdAt > maxAgeMs;
    console.error(`A mail of the login has failed, and is ${isFinal ? "given up" : "tried again"}:`, error);
    if (isFinal) await login.remove(model, { id });
    if (isRejection(error)) throw error;
  } finally {
    underWay.delete(sealed);
  }
}

/** Searches for as long as the process lives. A search fails while the node has not started, or has stopped. */
export function watchOutbox(login: LoginContext): void {
  const next = (): void => watchOutbox(login);
  setTimeout(() => deliverDueMails(login).then(next, next), searchMs).unref();
}

async function deliverDueMails(login: LoginContext): Promise<void> {
  const { adapter } = login.internals;
  const isDue = { field: "dueAt", operator: "lt", value: new Date() } as const;
  for (const mail of await adapter.findMany<StoredMail>({ model, where: [isDue] })) {
    const dueAt = new Date(Date.now() + Math.min(leaseMs.max, Date.now() - +mail.createdAt));
    // Of several processes, one gets the lease.
    if (await adapter.updateMany({ model, where: [{ field: "id", value: mail.id }, isDue], update: { dueAt } }))
      deliverMail(login, mail).catch(() => {});
  }
}
