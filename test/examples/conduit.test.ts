/**
 * Goal: the services of examples/conduit keep their rules through races and crashes. Method: the app in a simulated system, whose keys sleep
 * between two calls. conduit.long.test.ts tests the HTTP API of a real process.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startSystem } from "#maceken/testing/testing.js";
import conduit from "../../examples/conduit/conduit.ts";

const page = { limit: 20, offset: 0 };
const accountOf = (username: string, email = `${username}@example.test`) => ({ username, email, passwordHash: "hash" });
const draftOf = (title: string, ...tagList: string[]) => ({ title, description: "about", body: "text", tagList });
const slugsOf = ({ articles }: { articles: { slug: string }[] }) => articles.map(({ slug }) => slug);

async function startConduit() {
  const system = await startSystem({ conduit });
  const users = system.client("conduit/users");
  for (const name of ["ann", "ben", "cy"]) await users(name).signUp(accountOf(name), `session of ${name}`);
  const publish = async (user: string, title: string, ...tags: string[]) => {
    await system.advance("1 s");
    return (await users(user).publish(draftOf(title, ...tags))).slug;
  };
  return { system, users, publish, site: system.client("conduit/site"), [Symbol.asyncDispose]: () => system.stop() };
}

test("of racing sign-ups one wins, also through a crash, and the others leave nothing behind", async () => {
  await using started = await startConduit();
  const { system, users, site } = started;
  const accounts = [0, 1, 2, 3, 4, 5].map((at) =>
    accountOf(`dee${at}`, at % 2 ? "DEE@example.test" : "dee@example.test"),
  );
  const outcomes = Promise.allSettled(accounts.map((account, at) => users(`${at}`).signUp(account, `session ${at}`)));
  await system.waitUntil(() => accounts.some((_, at) => system.read("conduit/users")(`${at}`) !== undefined));
  system.crash("conduit");
  await system.advance("1 min");
  const codes = (await outcomes).map((each) => (each.status === "fulfilled" ? "ok" : each.reason.code));
  assert.deepEqual(codes.toSorted(), [...Array(5).fill("MK_NOT_UNIQUE"), "ok"]);
  for (const [at, code] of codes.entries()) {
    assert.equal(await site.userWithSession(`session ${at}`), code === "ok" ? `${at}` : undefined);
    if (code !== "ok") await users(`again ${at}`).signUp(accountOf(`dee${at}`), "");
  }
});

test("an update takes all its values or none, frees the old ones, and shows in every article", async () => {
  await using started = await startConduit();
  const { users, site, publish } = started;
  const slug = await publish("ann", "Tea");
  await assert.rejects(users("ann").update({ email: "new@example.test", username: "ben" }, ""), {
    details: { code: "MK_NOT_UNIQUE", list: "users.username" },
  });
  assert.equal(await site.userWithEmail("new@example.test"), undefined);
  await users("ann").update({ username: "anne" }, "");
  await users("ben").update({ username: "ann" }, "");
  assert.equal((await site.article(slug)).author.username, "anne");
  assert.deepEqual(slugsOf(await site.articles({ ...page, author: "ann" })), []);
});

test("a new password ends the other sessions, and a login that has checked the old one", async () => {
  await using started = await startConduit();
  const { users, site } = started;
  await users("ann").logIn("hash", "second");
  await users("ann").update({ passwordHash: "new" }, "second");
  await assert.rejects(users("ann").logIn("hash", "late"), { details: { status: 401 } });
  const sessions = ["session of ann", "second", "late"].map((session) => site.userWithSession(session));
  assert.deepEqual(await Promise.all(sessions), [undefined, "ann", undefined]);
});

test("filters combine, pages count all matches, and the feed merges the followed authors", async () => {
  await using started = await startConduit();
  const { users, site, publish } = started;
  await publish("ann", "a", "tea");
  await publish("ben", "b", "tea", "milk");
  await publish("cy", "c", "tea");
  await publish("ann", "d", "milk");
  for (const slug of ["d", "a", "b", "a"]) await users("cy").favorite(slug, true);
  const find = async (search: object) => {
    const found = await site.articles({ ...page, ...search });
    return `${slugsOf(found).join("")} ${found.articlesCount}`;
  };
  assert.equal(await find({ limit: 2, offset: 1 }), "cb 4");
  assert.equal(await find({ tag: "tea" }), "cba 3");
  assert.equal(await find({ tag: "milk", author: "ann" }), "d 1");
  assert.equal(await find({ favorited: "cy" }), "dba 3");
  assert.equal(await find({ favorited: "cy", tag: "tea", author: "ann" }), "a 1");
  assert.equal(await find({ author: "unknown" }), " 0");
  for (const name of ["ann", "ben"]) await users("cy").follow(name, true);
  const feed = await users("cy").feed({ limit: 2, offset: 1 });
  assert.deepEqual([slugsOf(feed), feed.articlesCount], [["b", "a"], 3]);
  assert.ok(feed.articles.every((each) => each.favorited && each.favoritesCount === 1 && each.author.following));
});

test("slugs differ and follow the title, and only authors change their texts", async () => {
  await using started = await startConduit();
  const { users, site, publish } = started;
  const slugs = [await publish("ann", "Hot tea!"), await publish("ben", "hot TEA"), await publish("cy", "Feed")];
  assert.match(slugs.join(" "), /^hot-tea hot-tea-\S+ feed-\S+$/);
  const { id } = await users("ben").comment("hot-tea", "Too hot");
  const forbidden = { details: { status: 403 } };
  await assert.rejects(users("ben").edit("hot-tea", { body: "mine" }), forbidden);
  await assert.rejects(users("ben").remove("hot-tea"), forbidden);
  await assert.rejects(users("ann").removeComment("hot-tea", `${id}`), forbidden);
  await users("ann").edit("hot-tea", { title: "Cold tea" });
  await assert.rejects(site.article("hot-tea"), { details: { status: 404 } });
  assert.equal((await site.comments("cold-tea"))[0]?.body, "Too hot");
});

test("a deleted article takes its tags and favorites along, and readers get whole pages meanwhile", async () => {
  await using started = await startConduit();
  const { system, users, site, publish } = started;
  await publish("ann", "kept", "tea");
  await publish("ann", "popular", "tea", "milk");
  const fans = Array.from({ length: 150 }, (_, at) => `fan${at}`);
  await Promise.all(fans.map((fan) => users(fan).signUp(accountOf(fan), fan)));
  await Promise.all(fans.map((fan) => users(fan).favorite("popular", true)));
  assert.equal((await site.article("popular")).favoritesCount, 150);
  const removed = users("ann").remove("popular");
  const meanwhile = site.articles({ ...page, favorited: "fan99" });
  await removed;
  assert.deepEqual(slugsOf(await meanwhile), []);
  system.crash("conduit");
  await system.advance("1 min");
  assert.deepEqual(await site.articles({ ...page, favorited: "fan99" }), { articles: [], articlesCount: 0 });
  assert.deepEqual(await site.tags(), ["tea"]);
});
