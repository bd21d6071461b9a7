/**
 * Goal: each mail of the login is sent once, although nobody repeats its request. Method: a new project's real server, whose `sendMail`
 * hangs before or after it has passed a mail on, or fails, and which is then killed.
 */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { buildPage, edit, productProject } from "../docs/product-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";
import { maceken, password, Site, Visitor } from "./site.ts";

const [port] = await freePorts(1);
const site = new Site(productProject(scratchDirectory("product-mails")), port!);
after(() => site.stop());
edit(site.project, "login.ts", "sendMail: (mail) => node()", "sendMail: troubled((mail) => node()");
edit(site.project, "login.ts", "...wordsOf(mail)),", "...wordsOf(mail))),");
edit(
  site.project,
  "login.ts",
  "function wordsOf(",
  `function troubled(send: (mail: LoginMail) => Promise<void>) {
    const failed = new Set<string>();
    return async (mail: LoginMail) => {
      const trouble = process.env["HAS_TROUBLE"] && mail.to.split(/[.@]/)[0];
      if (trouble === "failing" && !failed.has(mail.to) && failed.add(mail.to)) throw new Error("The mailer is away.");
      if (trouble !== "before") await send(mail);
      if (trouble !== "before" && trouble !== "after") return;
      console.log("Hangs:", mail.url);
      await new Promise(() => {});
    };
  }
  function wordsOf(`,
);
buildPage(site.project);

const isOutboxEmpty = async (): Promise<boolean> =>
  !(await site.succeed([maceken, "keys", "data", "loginRows", "--limit", "1000"])).includes("macekenMail");

test("a crash before or after `sendMail`, and its failure, neither lose nor double a mail", async () => {
  await site.start();
  const [ann, before, later] = [await site.user("ann"), await site.user("before"), await site.user("after")];
  const org = await ann.found();
  await site.takeOver({ HAS_TROUBLE: "1" });
  const guest = (name: string): Visitor => new Visitor(site, name);
  const hanging = [before, later].flatMap(({ email }) => [
    ann.ok("/auth/request-password-reset", { email, redirectTo: "/" }),
    ann.ok("/auth/sign-up/start", { email: email.replace("@", ".new@") }),
    ann.invite(org, guest(email.replace(/@.*/, ".guest"))),
  ]);
  const givenUp = Promise.allSettled(hanging);
  const crashed = site.server;
  const linesWith = (text: string): string[] =>
    [...new Set([crashed, site.server])].flatMap(({ stdout }) =>
      stdout.split("\n").filter((line) => line.startsWith(text)),
    );
  await until("the mails hang", () => linesWith("Hangs:").length === 6 && linesWith("Mail to after").length === 3);
  // A provider would drop the repetition of an effect by its idempotency key, but this stand-in does not.
  await until(
    "the effects have ended",
    async () => !(await site.succeed([maceken, "effects", "ls", "data"])).includes("sendMail"),
  );
  await crashed.kill("SIGKILL");
  await givenUp;
  assert.deepEqual([linesWith("Mail to before"), await isOutboxEmpty()], [[], false]);
  const stored = site.stored();
  const tokens = linesWith("Hangs:").map(
    (line) => /(?:link=[\w]*\.?|reset-password\/)([\w-]{20})/.exec(line.replace(/link=(?=[^.]*$)/, "link=."))![1]!,
  );
  assert.equal(tokens.filter((token) => stored.includes(token)).length, 3, "only the mailer has links in plain text");

  await site.start();
  await until("the outbox is empty", isOutboxEmpty, () => site.server.stderr);
  await guest("last").signUpToken();
  for (const who of ["before", "after"])
    assert.deepEqual(
      linesWith(`Mail to ${who}`)
        .map((line) => /\[\w+/.exec(line)![0])
        .sort(),
      ["[Finish", "[Join", "[Reset"],
    );
  for (const line of linesWith("Mail to before.")) {
    const token = line.split("?link=")[1];
    await guest("reader").ok("/auth/sign-up/finish", { token, name: "Reader", newPassword: password });
  }

  await site.takeOver({ HAS_TROUBLE: "1" });
  await guest("failing").signUpToken();
  assert.match(site.server.stderr, /has failed, and is tried again.*The mailer is away/);
  await until("the outbox is empty", isOutboxEmpty);
});
