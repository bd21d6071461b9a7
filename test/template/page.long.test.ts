/**
 * Goal: every flow of the product template works in a browser, and its page explains each failure. Method: a new project with the edits of
 * docs/recipes/product-login.md runs in Chromium: under `npm run dev` at a phone's width, and behind the nginx of its README, with TLS. The tests of a suite build
 * on each other. MACEKEN_PICTURES=FOLDER saves pictures.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { buildPage, edit, followSection, productProject } from "../docs/product-project.ts";
import { Browser, findBrowser } from "../lib/browser.ts";
import { removeDirectory, temporaryDirectory, writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { codeBlocks } from "../lib/markdown.ts";
import { isInstalled, type ReverseProxy, startNginxWith } from "../lib/reverse-proxies.ts";
import { until } from "../lib/until.ts";
import { startProvider, totp } from "./login-mocks.ts";
import { addSso, installPlugins, oidcProvider } from "./plugins.ts";
import { password, serverCommand, Site, Visitor } from "./site.ts";

const chromium = findBrowser();
const [ann, ben, cy, unconfirmed] = [
  "ann+1@example.com",
  "ben@example.com",
  "cy@example.com",
  "unconfirmed@example.com",
];
const [fay, gil] = ["fay@example.com", "gil@example.com"];

/** It refuses each path that exists below the folder `refusing` of `root`. */
function startProxy(root: string, site: Site, port: number): Promise<ReverseProxy> {
  const certificate = "req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout site.key -out site.pem";
  execFileSync("openssl", certificate.split(" "), { cwd: root, stdio: "ignore" });
  const http = codeBlocks(readFileSync(join(site.project, "README.md"), "utf8"))[0]!
    .text.replace("443", `127.0.0.1:${port}`)
    .replaceAll("/etc/ssl", root)
    .replace("http://127.0.0.1:3000", site.localUrl)
    .replace("location", () => `if (-f ${root}/refusing$uri) { return 503; } location`);
  return startNginxWith(root, http, port);
}

for (const mode of ["nginx", "dev"]) {
  const skip = chromium === undefined ? "no browser" : mode === "nginx" && !isInstalled("nginx") && "no nginx";
  describe(mode, { skip }, () => {
    let root: string;
    let site: Site;
    let browser: Browser;
    let proxy: ReverseProxy | undefined;
    let provider: ReturnType<typeof startProvider>;
    let text = "";
    let pictures = 0;

    async function start(): Promise<void> {
      if (mode === "nginx") {
        buildPage(site.project);
        return site.start();
      }
      removeDirectory(join(site.project, "build"));
      site.server = site.run(["dev.js", "--restart", ...serverCommand], {
        SITE_URL: undefined,
        LOGIN_SECRET: undefined,
      });
      await site.server.until(/Open http/);
    }
    /** Undefined while the browser changes pages. */
    const evaluate = <T>(expression: string): Promise<T | undefined> =>
      browser.evaluate<T>(expression).catch(() => undefined);
    /** Without those that a busy machine causes. */
    const warnings = (): string => site.server.stderr.replace(/.*slow.*\n(?: .*\n)*/gi, "");
    const report = (): string => [text, ...browser.errors.slice(-3), warnings()].join("\n");

    async function shows(pattern: RegExp, picture?: string): Promise<RegExpExecArray> {
      const has = async (): Promise<boolean> => {
        text = (await evaluate<string>("document.body.innerText")) ?? "";
        return pattern.test(text);
      };
      await until(String(pattern), has, report);
      if (picture !== undefined)
        assert.notEqual(await evaluate("document.documentElement.scrollWidth > innerWidth"), true, picture);
      const folder = process.env["MACEKEN_PICTURES"];
      if (folder !== undefined && picture !== undefined) {
        pictures++;
        writeFileSync(
          join(folder, `${mode}-${String(pictures).padStart(2, "0")}-${picture}.png`),
          await browser.picture(),
        );
      }
      return pattern.exec(text)!;
    }

    /** Fills in the form of a button, and presses it. */
    async function press(label: string, fields: object = {}): Promise<void> {
      const act = `{
        const button = [...document.querySelectorAll("a, button:enabled")].find((each) => each.textContent === "${label}");
        for (const [name, value] of Object.entries(${JSON.stringify(fields)})) button.form.elements[name].value = value;
        window.confirm = (question) => (window.question = question);
        button.closest("details")?.setAttribute("open", "");
        button.scrollIntoView({ block: "center" });
        button.click();
        true;
      }`;
      await until(`the button ${label}`, () => evaluate(act), report);
    }

    const open = async (to: string, words: string, action: () => Promise<void>): Promise<void> =>
      browser.visit(await site.mailedLink(to, words, action));

    async function signUp(name: string, email: string): Promise<void> {
      await open(email, "Finish signing up", async () => {
        await press("Sign up", { email });
        await shows(/We have sent you a mail/, "sign-up");
      });
      await shows(/Finish signing up/, "finish");
      await press("Continue", { name, newPassword: password });
    }

    async function switchTo(email: string, code?: string): Promise<void> {
      await press("Log out");
      await press("Log in", { email, password, code });
      await shows(/Log out/);
    }

    before(async () => {
      root = temporaryDirectory("product-page");
      const [port, proxyPort, providerPort] = (await freePorts(3)) as [number, number, number];
      site = new Site(
        productProject(root),
        port,
        mode === "dev" ? `http://localhost:${port}` : `https://localhost:${proxyPort}`,
      );
      provider = startProvider(providerPort, [cy, unconfirmed, fay, gil]);
      const discovery = `http://127.0.0.1:${providerPort}/.well-known/openid-configuration`;
      Object.assign(site.env, { SSO_URL: discovery, SSO_ID: "lending", SSO_SECRET: "secret" });
      await start();
      if (mode === "nginx") proxy = await startProxy(root, site, proxyPort);
      browser = await Browser.start(chromium!, { width: mode === "dev" ? 390 : 860, height: 900 });
      await browser.acceptAnyCertificate();
    });
    after(async () => {
      provider.close();
      await Promise.all([browser?.close(), proxy?.[Symbol.asyncDispose](), site.stop()]);
      removeDirectory(root);
    });

    test("a user signs up, founds an organisation, lends and searches", async () => {
      await browser.visit(site.url);
      await browser.evaluate('document.cookie = "session=other"; document.cookie = "better-auth.session_token=other"');
      await signUp("Ann", ann);
      await shows(/Welcome/, "welcome");
      await press("Create", { name: "Acme" });
      for (const name of ["Drill", "<b>Saw</b>", "Maßband"]) await press("Add", { name });
      await shows(/3 free\s+<b>Saw/);
      await press("Borrow");
      await shows(/1 lent[^]*Ann/);
      await browser.evaluate(`
        const section = document.querySelector("section");
        new MutationObserver(() => (window.wasEmpty ||= !section.querySelector("article"))).observe(section, { childList: true });
        section.querySelector("input").focus()`);
      for (const key of "mass") await browser.press(key);
      await shows(/1 free\s+Maßband/);
      assert.equal(await browser.evaluate("window.wasEmpty"), false);
      assert.deepEqual(browser.errors, []);
      assert.equal(warnings(), "");
      await press("Add", { name: " " });
      await press("Make member");
      await shows(/\nEnter 1 to 100 characters\.\n[^]*Make somebody else an admin/, "search-and-refusals");
    });

    test("a guest follows an invitation, becomes an admin, and has two organisations", async () => {
      await open(ben, "invites you to Acme", async () => {
        await press("Invite", { email: ben });
        await shows(/invited/);
        await press("Log out");
        await shows(/Sign up/);
      });
      await shows(/Join Acme\s+ben@example.com is invited as member/, "invitation");
      await press("Join", { name: "Ben", newPassword: password });
      await shows(/1 lent[^]*Ann/, "member");
      assert.doesNotMatch(text, /New item|Invite|Return|Edit/);
      await switchTo(ann);
      await press("Make admin");
      await shows(/Ben\s+ben@example.com · admin/, "roles");
      await switchTo(ben);
      await press("Create", { name: "Workshop" });
      await shows(/^Workshop[^]*0 free/);
      await press("Acme");
      await shows(/^Acme[^]*New item[^]*2 free/);
    });

    test("a user with an account joins by one form, and sees members, roles and their removal at once", async () => {
      const dee = await site.user("dee");
      const organizationId = await dee.found("Depot");
      const guest = new Visitor(site, "ben");
      const invite = (): Promise<string> =>
        site.mailedLink(ben, "Depot", () => dee.invite(organizationId, guest, "admin"));
      const remove = (): Promise<unknown> =>
        dee.ok("/auth/organization/remove-member", { organizationId, memberIdOrEmail: ben });
      const link = await invite();
      await press("Log out");
      await shows(/Sign up/);
      await browser.visit(link);
      await press("Join", { password: "wrong" });
      await shows(/password is wrong/, "invitation-with-account");
      await press("Join", { password });
      await press("Invite", { email: cy, role: "admin" });
      await shows(/cy@example.com\s+invited as admin/, "invited");
      await press("Cancel");
      await shows(/^(?![^]*cy@)/);
      const memberId = await dee.admit(organizationId, await site.user("eli"));
      await shows(/eli@example.com · member/);
      await dee.ok("/auth/organization/update-member-role", { organizationId, memberId, role: "admin" });
      await shows(/eli@example.com · admin/);
      await remove();
      await shows(/no longer a member/, "removed");
      await browser.visit(link);
      await shows(/link has been used/);
      await invite();
      await browser.visit(site.url);
      await shows(/invited to Depot/, "offer");
      await press("Decline");
      await shows(/^(?![^]*Depot)/);
      await browser.visit(await invite());
      await press("Join");
      await press("Leave");
      await shows(/^Acme/);
    });

    test("a user changes their name, their address and the name of an organisation", async () => {
      await switchTo("dee@example.com");
      await press("Rename", { name: "Store" });
      await press("Change name", { name: "Dee Long" });
      await shows(/^Store[^]*Members\s+Dee Long/, "renamed");
      const newEmail = "dee.with.a.very.long.address@departments.example.com";
      await open(newEmail, "Confirm", async () => {
        await open("dee@example.com", newEmail, () => press("Change address", { newEmail }));
        await shows(/Now open the link/);
      });
      await shows(/Dee Long\s+dee.with[^]*address is changed/);
      const table = `<table><tr>${"<td>Reimbursement<td>12,345.67".repeat(4)}</table>`;
      await browser.evaluate(`document.querySelector("section").insertAdjacentHTML("beforeend", "${table}")`);
      await shows(/Reimbursement/, "address-and-table");
      assert.ok(await browser.evaluate('document.querySelector("td").offsetHeight < 48'), "no word is broken");
      await switchTo(ben);
    });

    test("a user resets and changes their password", async () => {
      await press("Log out");
      await press("Log in", { email: ben, password: "wrong" });
      await shows(/password is wrong/);
      const link = await site.mailedLink(ben, "new password", () => press("Mail me a link", { email: ben }));
      await shows(/on its way/, "forgotten");
      await browser.visit(link);
      await shows(/Choose a password\s+This is for the account ben@/, "reset");
      await press("Save", { newPassword: `new ${password}` });
      await shows(/password of ben@example.com is changed/);
      await browser.visit(link);
      await shows(/link, it has been used/);
      await press("Log in", { email: ben, password: `new ${password}` });
      await press("Change password", { currentPassword: `new ${password}`, newPassword: password });
      await shows(/other logins have ended/);
      await press("Delete account", { password });
      await shows(/only admin of Workshop/, "account");
    });

    test("a user ends another login, and a form keeps what is typed while it sends", async () => {
      const laptop = new Visitor(site, "ben");
      await laptop.logIn();
      await press("Show your logins");
      await shows(/This browser/, "logins");
      await press("End login");
      await shows(/^(?![^]*End login)[^]*This browser/);
      assert.equal(await laptop.ok("/auth/get-session"), null);

      await browser.evaluate(`{
        const form = [...document.forms].find(({ elements }) => elements.newEmail);
        window.field = form.elements.newEmail;
        field.value = "${ann}";
        form.requestSubmit();
        field.value = "next";
      }`);
      await shows(/If that address is free/);
      assert.equal(await browser.evaluate("field.value"), "next");
    });

    test("the page outlives a restart with another order of its list, and the end of its login", async () => {
      const elsewhere = new Visitor(site, "ben");
      await elsewhere.logIn();
      await press("Acme");
      const org = await browser.evaluate<string>("location.hash.slice(1)");
      for (let i = 10; i < 29; i++) await elsewhere.ok(`/api/orgs/${org}/add`, [`Ladder ${i}`]);
      await press("Next");
      await shows(/21 free\s+Previous\s+Page 2\s+Next\s+Maßband/);
      await site.stop();
      edit(site.project, "item.ts", "naturalOrder(name)", "[name.length, name]");
      for (const heading of ["OAuth", "A second factor"])
        followSection(site.project, "docs/recipes/product-login.md", heading);
      await site.succeed(["node_modules/typescript/bin/tsc"]);
      await start();
      await shows(/21 free\s+Previous\s+Page 1\s+Next\s+Drill/, "cursor");
      await press("Borrow");
      await shows(/20 free[^]*2 lent/);
      await elsewhere.ok("/auth/revoke-other-sessions", {});
      // The live queries may have noticed it already.
      await browser.evaluate('document.querySelector("article button")?.click()');
      await shows(/Log in[^]*Sign up/);
    });

    test("a user adds a second factor, and logs in with its codes", async () => {
      await browser.visit(site.url);
      await press("Log in", { email: ann, password });
      await press("Add a second factor", { password });
      const [, key, backupCode] = await shows(/Key: (\w+)[^]*codes:\s(\S+)/);
      await press("Confirm", { code: totp(key!) });
      await shows(/factor is on/, "second-factor");
      await press("Log out");
      await press("Log in", { email: ann, password, code: totp(key!, 10) });
      await shows(/Invalid code/, "wrong-code");
      assert.equal(await browser.evaluate('fetch("/auth/get-session").then((answer) => answer.json())'), null);
      await press("Log in", { email: ann, password, code: totp(key!, 1) });
      await switchTo(ann, backupCode);
    });

    test("an admin removes a member, and deletes the organisation and their account", async () => {
      await press("Remove");
      await shows(/^(?![^]*ben@)/);
      assert.equal(await browser.evaluate("window.question"), "Remove Ben from Acme?");
      await press("Delete organisation");
      await shows(/Welcome[^]*Acme is deleted/);
      await press("Delete account", { password });
      await shows(/Sign up[^]*Your account is deleted/);
    });

    test("guessing locks an account", async () => {
      const guesser = new Visitor(site, "ben");
      for (let i = 0; i < 10; i++) await guesser.logIn("wrong");
      await press("Log in", { email: ben, password });
      await shows(/Too many attempts/, "locked");
    });

    test("a provider logs in the users whose address it has confirmed", async () => {
      await press("Use single sign-on");
      await press(unconfirmed);
      await shows(/That has not worked/, "oauth-refused");
      await press("Use single sign-on");
      await press(cy);
      await press("Create", { name: "Studio" });
      await shows(/^Studio\s+cy@[^]*0 free/, "oauth");
    });

    if (mode === "nginx")
      test("when the proxy refuses a request, the page says so and asks again", async () => {
        for (const route of ["get-session", "organization/list"]) {
          writeFiles(root, { [`refusing/auth/${route}`]: "" });
          await browser.visit(site.url);
          await shows(/The server does not answer/, "proxy-refuses");
          rmSync(join(root, "refusing/auth", route));
          await shows(/^Studio/);
        }
      });

    test("the users of a customer's provider confirm their address, also by an invitation", async () => {
      const operator = await site.user("operator");
      site.env["OPERATORS"] = await operator.id();
      const issuer = new URL(site.env["SSO_URL"]!).origin;
      await site.stop();
      installPlugins(site.project);
      addSso(site.project, issuer);
      await start();
      await operator.ok("/auth/sso/register", oidcProvider("customer", issuer));
      async function logInAtCompany(email: string): Promise<void> {
        await press("Go to your company", { email });
        await press(email);
      }
      await browser.visit(site.url);
      await press("Log out");
      await press("Go to your company", { email: "fay@example.org" });
      await shows(/has no single sign-on/, "sso-unknown");
      await logInAtCompany(fay);
      await shows(/Welcome[^]*Confirm your address/, "sso-unconfirmed");
      await press("Create", { name: "Foundry" });
      await press("Invite", { email: gil });
      await shows(/Confirm your address first/, "sso-refused");
      await open(fay, "?link=", async () => {
        await press("Confirm your address");
        await shows(/Open its link in this browser/, "sso-mail");
      });
      await shows(/Your address is fay/, "sso-confirm");
      assert.doesNotMatch(text, /password/);
      await press("Continue");
      await shows(/^Foundry(?![^]*Confirm your address)/);

      const link = await site.mailedLink(gil, "Foundry", () => press("Invite", { email: gil }));
      await press("Log out");
      await logInAtCompany(gil);
      await shows(/Welcome/);
      await browser.visit(link);
      await shows(/Join Foundry/, "sso-invitation");
      await press("Join");
      await shows(/^Foundry(?![^]*Confirm your address)[^]*gil@example.com · member/, "sso-joined");
      await press("Log out");
      await logInAtCompany(fay);
      await shows(/^Foundry\s+fay@/);
    });
  });
}
