/** Mocks of the other parties in a login: a provider of OpenID Connect, Stripe, and an authenticator app. */
import { createHash, createHmac, randomUUID } from "node:crypto";
import { createServer, type Server } from "node:http";
import { text } from "node:stream/consumers";

/** Its page has a button for each of `emails`. It has confirmed all addresses but those that begin with "unconfirmed". */
export function startProvider(port: number, emails: readonly string[]): Server {
  const issuer = `http://127.0.0.1:${port}`;
  /** A code can be redeemed once. */
  const challenges = new Set<string | null>();
  return createServer((request, response) => {
    const { pathname, searchParams: query } = new URL(request.url!, issuer);
    const send = (body: object): void =>
      void response.setHeader("content-type", "application/json").end(JSON.stringify(body));
    if (pathname === "/authorize") {
      challenges.add(query.get("code_challenge"));
      const state = `<input type="hidden" name="state" value="${query.get("state")}">`;
      const buttons = emails.map((email) => `<button name="code" value="${email}">${email}</button>`);
      response
        .setHeader("content-type", "text/html")
        .end(`<form action="${query.get("redirect_uri")}">${state}${buttons}</form>`);
    } else if (pathname === "/token") {
      void text(request).then(
        (body) => {
          const form = new URLSearchParams(body);
          const proof = createHash("sha256")
            .update(form.get("code_verifier") ?? "")
            .digest("base64url");
          send(
            challenges.delete(proof)
              ? { access_token: form.get("code"), token_type: "Bearer" }
              : { error: "invalid_grant" },
          );
        },
        () => response.destroy(),
      );
    } else if (pathname === "/user") {
      const email = request.headers.authorization!.slice("Bearer ".length);
      send({ sub: email, email, name: "Guest", email_verified: !email.startsWith("unconfirmed") });
    } else {
      send({
        issuer,
        authorization_endpoint: `${issuer}/authorize`,
        token_endpoint: `${issuer}/token`,
        userinfo_endpoint: `${issuer}/user`,
        id_token_signing_alg_values_supported: ["RS256"],
      });
    }
  }).listen(port, "127.0.0.1");
}

/** An active subscription that its customer has cancelled for the end of its period. */
export function stripeSubscription(id: string): object {
  const items = { data: [{ price: { id: "price_pro" }, current_period_start: 1, current_period_end: 4e9 }] };
  return { id, status: "active", cancel_at_period_end: true, items };
}

/** Every list is empty. A checkout is paid at once, and it and its subscription have the ID of Better Auth's record. */
export function startStripe(port: number): Server {
  function answer(url: URL, form: URLSearchParams): object {
    const { pathname } = url;
    const id = form.get("metadata[subscriptionId]") ?? pathname.split("/").at(-1)!;
    if (pathname.startsWith("/v1/subscriptions/")) return stripeSubscription(id);
    if (pathname.startsWith("/v1/checkout/"))
      return { id, url, customer: form.get("customer"), subscription: id, metadata: { subscriptionId: id } };
    return { id: pathname === "/v1/customers" ? randomUUID() : id, url, data: [], has_more: false };
  }
  return createServer((request, response) => {
    const url = new URL(request.url!, `http://127.0.0.1:${port}`);
    text(request).then(
      (body) => response.end(JSON.stringify(answer(url, new URLSearchParams(body)))),
      () => response.destroy(),
    );
  }).listen(port, "127.0.0.1");
}

/** The code of RFC 6238 for a key in base 32, `ahead` periods from now. */
export function totp(key: string, ahead = 0): string {
  const bits = [...key].map((letter) =>
    "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".indexOf(letter).toString(2).padStart(5, "0"),
  );
  const bytes = bits
    .join("")
    .match(/.{8}/g)!
    .map((byte) => Number.parseInt(byte, 2));
  const counter = Buffer.alloc(8);
  counter.writeUInt32BE(Math.floor(Date.now() / 30_000) + ahead, 4);
  const digest = createHmac("sha1", Buffer.from(bytes)).update(counter).digest();
  return String((digest.readUInt32BE(digest[19]! & 15) & 0x7fffffff) % 1e6).padStart(6, "0");
}
