// What this product chooses about its login. `tenantLogin` has the rules on which security depends.
import type { App, MaceNode } from "maceken";
import { tenantLogin, type LoginMail } from "maceken/better-auth";
import { rights, type default as product } from "./app.ts";
import manifest from "./package.json" with { type: "json" };
import { roles } from "./user.ts";

export type ProductNode = typeof product extends App<infer Services, any, any, any> ? MaceNode<Services> : never;

export function createLogin(node: () => ProductNode, siteUrl: string, secret: string) {
  return tenantLogin({
    name: manifest.name,
    siteUrl,
    secret,
    roles,
    // The login's own screens need the last three.
    rights: { ...rights, "members.all": roles, "members.former": ["admin"], "contacts.changes": ["user"] },
    store: (options) => node().client("logins", options)("main"),
    guesses: (account) => node().client("guesses")(account),
    sendMail: (mail) => node().client("mailer", { idempotencyKey: mail.idempotencyKey }).send(mail.to, ...wordsOf(mail)),
    expireUnused: true, // Deletes expired invitations, and accounts that nobody has confirmed or used.
    organization: { membershipLimit: 100 },
    plugins: [
      // node_modules/maceken/docs/recipes/product-login.md adds OAuth, API keys and others.
    ],
  });
}

function wordsOf(mail: LoginMail): [subject: string, text: string] {
  switch (mail.kind) {
    case "signUp":
      return ["Finish signing up", `Open this link within an hour to finish: ${mail.url}`];
    case "hasAccount":
      return ["You already have an account", `Log in, or reset your password: ${mail.url}`];
    case "resetPassword":
      return ["Reset your password", `Choose a new password within an hour: ${mail.url}`];
    case "changeAddress":
      return ["Change your address", `If you want to move your account to ${mail.newAddress}, open this link: ${mail.url}`];
    case "confirmAddress":
      return ["Confirm your new address", `Open this link in a browser where you are logged in: ${mail.url}`];
    case "invitation":
      return [`Join ${mail.organization}`, `${mail.inviter} invites you to ${mail.organization}. Join within two days: ${mail.url}`];
  }
}
