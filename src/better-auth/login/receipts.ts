/**
 * Makes a POST with an Idempotency-Key take effect once. Its answer is stored as a *receipt*, in the request's own
 * transaction. A receipt is encrypted with the key, which is not stored, so the data directory gains no credential and no address.
 */
import { type LoginContext, loginError } from "./context.ts";

/** Longer than a page repeats a request. */
const receiptMs = 21 * 3_600_000;

interface Receipt {
  /** Digests of the request, and of what shows that a repetition has the same sender. */
  readonly request: string;
  readonly sender: string;
  readonly status: number;
  readonly headers: [string, string][];
  readonly text: string;
}

/** The condition that finds the receipt of a key. Receipts are among the tokens, which the store deletes when they expire. */
export const receiptOf = (login: LoginContext, key: string): { identifier: string } => ({
  identifier: login.sign(`receipt ${key}`),
});

/**
 * Returns the receipt's answer if there is one, and otherwise that of `handle`. The route /outcome only asks whether the request has
 * run. If not, its refusal becomes the receipt, which fences off a try that is still on its way.
 */
export async function answerOnce(
  login: LoginContext,
  { url, headers }: Request,
  key: string,
  body: string,
  handle: () => Promise<Response>,
): Promise<Response> {
  if (key.length < 32) return loginError(400, "INVALID_KEY", "An Idempotency-Key has at least 32 random characters.");
  const { api, internals } = login;
  const asksOutcome = url.endsWith("/auth/outcome");
  const cookie = api.parseCookies(headers.get("cookie") ?? "").get(internals.authCookies.sessionToken.name);
  const request = login.sign(`request ${new URL(url).pathname} ${body}`);
  const sender = login.sign(`sender ${headers.get("x-api-key") ?? headers.get("authorization") ?? cookie ?? request}`);

  async function repeat(): Promise<Response | undefined> {
    const record = await login.find<{ value: string }>("verification", receiptOf(login, key));
    if (record === null) return undefined;
    const receipt = await login.unseal<Receipt>(`receipt ${key}`, record.value);
    if (receipt.status === 409) return new Response(receipt.text, receipt);
    if (!asksOutcome && receipt.request !== request)
      return loginError(422, "KEY_REUSED", "This Idempotency-Key belongs to another request.");
    return receipt.sender === sender ? new Response(receipt.text || null, receipt) : Response.json({});
  }

  const repeated = await repeat();
  if (repeated) return repeated;
  let response = await handle();
  // Better Auth does not know /outcome, but has applied its rate limit.
  if (asksOutcome && response.status === 404) response = loginError(409, "NOT_RUN", "This has not been done.");
  // An earlier try may have committed meanwhile, and be the reason for this refusal.
  else if (!response.ok) return (await repeat()) ?? response;
  const [status, text] = [response.status, await response.clone().text()];
  const receipt: Receipt = { request, sender, status, headers: [...response.headers], text };
  const value = await login.seal(`receipt ${key}`, receipt);
  const data = { ...receiptOf(login, key), value, expiresAt: new Date(Date.now() + receiptMs) };
  await internals.adapter.create({ model: "verification", data });
  return response;
}
