/**
 * Goal: pages and nodes of the last release and of today work with each other, and a kept call that waits long holds no other call back.
 * Method: as in logins.test.ts, with the released package.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { lastRelease } from "../fixtures/releases.ts";
import { forRelease, Installation } from "../lib/installation.ts";
import { findBrowser } from "../lib/browser.ts";
import { repository } from "../lib/consumer-project.ts";
import { moduleText } from "../lib/module-text.ts";
import { desks } from "./desk.ts";
import { dataFolder, run } from "./live-harness.ts";
import { sitesIn } from "./logins.ts";

const program = findBrowser();
const keep = '{ keep: "ann" }';

describe("the calls of a page in Chromium", { skip: program === undefined }, () => {
  const open = sitesIn(program!);
  const released = new Installation(lastRelease(), "0.2.0");
  const releasedScript = readFileSync(join(released.directory, "node_modules/maceken/dist/bundle/browser.js"), "utf8");
  const source = forRelease(moduleText(join(repository, "test/browser/desk.ts")));
  writeFileSync(join(released.directory, "desk.ts"), source);

  test("a page of the last release calls and listens, and its call does not run for two users", async (t) => {
    const site = await open(t, (await run(desks)).url);
    site.front.script = releasedScript;
    await site.load();
    await site.run("(async () => { for await (const [item] of api.desk.echo.live('jam')) return place(item); })()");
    await site.placeFailing("loses answers", "tea");
    await site.logIn("bob1");
    await site.run("changed()");
    site.front.fault = undefined;
    await site.reports("jam: done", "tea: MK_CLIENT_UNREACHABLE");
    await site.hasPlaced("jam for ann", "tea for ann");
  });

  test("today's page sends the calls that a page of the last release has kept, once and before its own", async (t) => {
    const site = await open(t, (await run(desks)).url);
    const { script } = site.front;
    site.front.script = releasedScript;
    await site.load(keep);
    await site.placeFailing("loses answers", "a");
    await site.placeFailing(502, "b");
    site.front.script = script;
    await site.load(keep);
    site.front.fault = undefined;
    await site.run('place("c")');
    await site.reports("kept a: done", "kept b: done", "c: done");
    await site.hasPlaced("a for ann", "b for ann", "c for ann");
  });

  test("today's page works with a node of the last release, also when a deployment is taken back during a call", async (t) => {
    const data = dataFolder();
    const start = async (installation: Installation) => {
      const { process, ready } = await installation.node("desk.ts", "shop", data);
      return { stop: () => process.kill("SIGTERM"), port: (ready["http"] as { port: number }).port };
    };
    const first = await start(released);
    const site = await open(t, `http://127.0.0.1:${first.port}`);
    await site.load(keep);
    await site.run('place("a")');
    await site.placeFailing("loses answers", "b");
    await first.stop();
    const newest = new Installation("newest", "0.2.0");
    writeFileSync(join(newest.directory, "desk.ts"), readFileSync(join(released.directory, "desk.ts")));
    const second = await start(newest);
    site.front.port = second.port;
    site.front.fault = undefined;
    await site.reports("a: done", "b: done");
    await site.placeFailing("loses answers", "c");
    await second.stop();
    site.front.port = (await start(released)).port;
    await site.load(keep);
    site.front.fault = undefined;
    await site.reports("kept c: done");
    await site.placeFailing(502, "d");
    await site.logIn("bob1");
    await site.run("changed()");
    site.front.fault = undefined;
    await site.reports("kept c: done", "d: MK_CLIENT_UNREACHABLE");
    await site.hasPlaced("a for ann", "b for ann", "c for ann");
  });

  test("a kept call that waits at the node lets the call go that it waits for", async (t) => {
    const site = await open(t, (await run(desks)).url);
    await site.load(keep);
    await site.front.failing(502, () => site.run("void api.desk.wait()"));
    await site.load(keep);
    site.front.fault = undefined;
    await site.run("void api.desk.release()");
    await site.reports("kept wait: done");
  });
});
