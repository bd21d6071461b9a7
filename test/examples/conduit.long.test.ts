/** Goal: Conduit answers as RealWorld's API says, and a kill loses nothing that was answered. Method: its main.ts as a process, over HTTP. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { NodeProcess } from "../../examples/lib/node-process.ts";
import { freePorts } from "../../examples/lib/ports.ts";
import { repository } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";

const folder = scratchDirectory("conduit");
const data = join(folder, "data");
const [port] = await freePorts(1);
const main = join(repository, "examples/conduit/main.ts");
const options = ["--port", `${port}`, "--data", data, "--awake-memory", "1MB"];
const server = new NodeProcess({
  name: "conduit",
  command: [process.execPath, "--import", "maceken/register", main, ...options],
  environment: {},
  http: `http://127.0.0.1:${port}/api`,
  logFile: join(folder, "log"),
});
server.start();
after(() => server.stop());
const log = () => (server.ownExits.length === 0 ? "" : readFileSync(server.logFile, "utf8"));
const untilReady = () => until("the server", () => server.ready, log);
before(untilReady);

async function send(line: string, token = "", body?: unknown): Promise<{ status: number; [field: string]: any }> {
  const [method, path] = line.split(" ") as [string, string];
  const text = typeof body === "string" ? body : JSON.stringify(body);
  const response = await fetch(server.http + path, {
    method,
    body: text,
    headers: { authorization: `Token ${token}` },
  });
  return { ...JSON.parse((await response.text()) || "{}"), status: response.status };
}

const password = "a password to search for";
const signUp = (username: string, email = `${username}@example.test`) =>
  send("POST /users", "", { user: { username, email, password } });
const draftOf = (title: string, tagList: string[] = []) => ({
  article: { title, description: "about", body: "text ".repeat(1_000), tagList },
});

test("one of several racing sign-ups wins, and neither its password nor its token is stored", async () => {
  const answers = await Promise.all(["a", "b", "c", "d"].map((name) => signUp(name, "same@example.test")));
  const losers = answers.filter(({ status }) => status !== 201);
  assert.deepEqual(losers, Array(3).fill({ status: 422, errors: { body: ["email has already been taken"] } }));
  const logIn = (password: string) => send("POST /users/login", "", { user: { email: "same@example.test", password } });
  assert.equal((await logIn("wrong")).status, 401);
  const { user } = await logIn(password);
  assert.deepEqual(await send("GET /user", user.token), { status: 200, user });
  const files = readdirSync(data, { withFileTypes: true }).filter((entry) => entry.isFile());
  const stored = Buffer.concat(files.map(({ name }) => readFileSync(join(data, name))));
  assert.deepEqual(
    [user.email, password, user.token].map((text) => stored.includes(text)),
    [true, false, false],
  );
});

test("bad requests get their status, and change nothing", async () => {
  const { token } = (await signUp("ann")).user;
  assert.equal((await send("POST /articles", token, draftOf("Tea"))).status, 201);
  const requests: [status: number, line: string, token?: string, body?: unknown][] = [
    [401, "GET /user"],
    [401, "GET /articles/feed", "unknown"],
    [404, "GET /nothing"],
    [404, "GET /profiles/nobody"],
    [404, "POST /articles/nothing/favorite", token],
    [404, "DELETE /articles/tea/comments/7", token],
    [422, `DELETE /articles/tea/comments/${"7".repeat(600)}`, token],
    [422, "GET /articles/%E0"],
    [422, "GET /articles?limit=0"],
    [422, "GET /articles?offset=10001"],
    [422, "POST /users", "", "{"],
    [422, "POST /users", "", "null"],
    [422, "POST /users", "", { user: { username: "ben", email: "ben@example.test", passwordHash: "x" } }],
    [422, "PUT /user", token, { user: { email: "no address" } }],
    [422, "POST /articles", token, draftOf(" ")],
    [422, "POST /articles/tea/comments", token, {}],
    [413, "POST /articles", token, " ".repeat(600_000)],
    [200, "PUT /user", token, { user: { passwordHash: "x", bio: "Hello" } }],
    [200, "POST /users/login", "", { user: { email: "ANN@example.test", password } }],
  ];
  for (const [status, line, token, body] of requests)
    assert.equal((await send(line, token, body)).status, status, line);
  assert.equal((await send("GET /articles")).articlesCount, 1);
  assert.equal((await send("DELETE /articles/tea", token)).status, 204);
});

test("kills under load lose no answered article or favorite, and leave no half of a request", async () => {
  const { token } = (await signUp("writer")).user;
  const published: string[] = [];
  const favorites: string[] = [];
  let isOver = false;
  const write = async (tag: string) => {
    while (!isOver)
      try {
        const { article } = await send("POST /articles", token, draftOf("Same title", [tag, "all"]));
        published.push(article.slug);
        assert.equal((await send(`POST /articles/${article.slug}/favorite`, token)).article.favoritesCount, 1);
        favorites.push(article.slug);
      } catch (error) {
        if (!/fetch failed|terminated/.test(String(error))) throw error;
        await untilReady();
      }
  };
  const writers = Promise.all(["x", "y", "z"].map(write));
  for (const count of [70, 140, 210]) {
    await Promise.race([writers, until("more articles", () => published.length >= count)]);
    isOver = count === 210;
    server.kill();
  }
  await writers;
  await until("the last start", () => server.restarts === 3 && server.ready);

  const all = new Map<string, boolean>();
  for (let offset = 0; offset === all.size; offset += 20) {
    const { articles } = await send(`GET /articles?tag=all&offset=${offset}`, token);
    for (const { slug, favorited } of articles) all.set(slug, favorited);
  }
  assert.ok(published.every((slug) => all.has(slug)) && favorites.every((slug) => all.get(slug)));
  assert.equal((await send("GET /articles?author=writer")).articlesCount, all.size);
  assert.equal((await send("GET /articles?favorited=writer")).articlesCount, [...all.values()].filter(Boolean).length);
  // A tag disappears only if its count was exact.
  for (const slug of all.keys()) {
    assert.ok((await send("GET /tags")).tags.includes("all"));
    await send(`DELETE /articles/${slug}`, token);
  }
  assert.deepEqual([(await send("GET /tags")).tags, server.ownExits], [[], []]);
});
