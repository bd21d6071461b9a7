/**
 * A program that `npm run campaign -- matrix` runs beside the real frameworks. Each finds its user in its usual way, mounts the node and its dashboard, and has
 * routes that call a client and catch nothing. All are asked the same questions.
 */
import "reflect-metadata";
import assert from "node:assert/strict";
import { once } from "node:events";
import cors from "@fastify/cors";
import { serve } from "@hono/node-server";
import { All, Controller, Get, Module, Param, Req, Res, UseGuards } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { FastifyAdapter } from "@nestjs/platform-fastify";
import express from "express";
import session from "express-session";
import fastify from "fastify";
import { Hono } from "hono";
import { app, client, errorMiddleware, errorResponse, Rejection, Service, startNode } from "maceken";
import { browserClient } from "maceken/browser";
import passport from "passport";
import { Strategy } from "passport-local";

const text = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: (value) => (typeof value === "string" ? { value } : { issues: [{ message: "not a text" }] }),
  },
};

class Orders extends Service {
  static messages = { who: { readOnly: true }, refuse: { args: [text] }, fail: true };
  who() {
    return this.turn.sender.user;
  }
  refuse(why) {
    throw new Rejection(why, { code: "NO", left: 0 });
  }
  fail() {
    throw new Error("a bug");
  }
}

const shop = app({ version: 1 })
  .service("orders", () => new Orders())
  .http({
    basePath: "/api",
    openapi: true,
    authenticate: (_, { native }) => (native === undefined ? "own port" : (native.user ?? native.var?.user)),
    status: ({ message }) => (message === "gone" ? 410 : 409),
  });
const node = await startNode({ app: shop, name: "shop", data: "data", http: "127.0.0.1:0", onNote() {} });
const remote = client(`http://127.0.0.1:${node.address.http.port}/orders`);
const local = node.client("orders");

/** What a route does, with the status and the words of its answer. */
const calls = {
  rejection: [() => local.refuse("sold out"), 409, /sold out/],
  chosen: [() => local.refuse("gone"), 410, /gone/],
  remote: [() => remote.refuse("gone"), 410, /gone/],
  wrong: [() => local.refuse(7), 400, /not a text/],
  unknown: [() => remote.nothing(), 500, /./],
  bug: [() => local.fail(), 500, /./],
};
const call = async (name) => await calls[name][0]();

async function listening(server) {
  await once(server, "listening");
  return server.address().port;
}

function withPassport(errors) {
  passport.use(new Strategy((name, _password, done) => done(null, name)));
  passport.serializeUser((user, done) => done(null, user));
  passport.deserializeUser((user, done) => done(null, user));
  const server = express();
  server.use(session({ secret: "test", resave: false, saveUninitialized: false, rolling: true }), passport.session());
  server.get("/login", passport.authenticate("local"), (_, response) => response.end());
  server.use("/api", node.middleware);
  server.use("/admin", (request, response, next) => (request.user ? next() : response.sendStatus(403)), node.admin);
  server.get("/call/:name", async (request, response) => response.json(await call(request.params.name)));
  if (errors) server.use(errors);
  return listening(server.listen(0, "127.0.0.1"));
}

async function withFastify(hook, errors) {
  const server = fastify();
  await server.register(cors);
  server.decorateRequest("user", null);
  server.addHook("onRequest", async (request) => void (request.user = request.headers["x-user"]));
  server.addHook(hook, node.middleware);
  const onRequest = async ({ user }, reply) => (user ? undefined : reply.code(403).send());
  server.all("/admin*", { onRequest }, node.admin);
  server.get("/call/:name", ({ params }) => call(params.name));
  if (errors) server.setErrorHandler(errors);
  await server.listen({ port: 0, host: "127.0.0.1" });
  return server.server.address().port;
}

function withHono() {
  const server = new Hono();
  server.use((context, next) => {
    context.set("user", context.req.header("x-user"));
    return next();
  });
  server.all("/api/*", (context) => node.fetch(context.req.raw, context));
  server.use("/admin/*", async (context, next) => (context.var.user ? next() : context.text("no", 403)));
  server.mount("/admin", node.admin);
  server.get("/call/:name", async (context) => context.json(await call(context.req.param("name"))));
  return listening(serve({ fetch: server.fetch, port: 0, hostname: "127.0.0.1" }));
}

/** JavaScript has no syntax for Nest's decorators. */
async function withNest(...adapter) {
  const guard = {
    canActivate(context) {
      const request = context.switchToHttp().getRequest();
      request.user = request.headers["x-user"];
      return request.user !== undefined;
    },
  };
  class Routes {
    api(request, response) {
      node.middleware(request, response);
    }
    admin(request, response) {
      node.admin(request, response);
    }
    call(name) {
      return call(name);
    }
  }
  const route = (name, decorators, parameters) => {
    for (const [i, parameter] of parameters.entries()) parameter(Routes.prototype, name, i);
    Reflect.decorate(decorators, Routes.prototype, name, Object.getOwnPropertyDescriptor(Routes.prototype, name));
  };
  route("api", [All(["api/:service/:message", "api/openapi.json"]), UseGuards(guard)], [Req(), Res()]);
  route("admin", [All(["admin", "admin/:page"]), UseGuards(guard)], [Req(), Res()]);
  route("call", [Get("call/:name")], [Param("name")]);
  Controller()(Routes);
  class AppModule {}
  Module({ controllers: [Routes] })(AppModule);
  const server = await NestFactory.create(AppModule, ...adapter, { logger: false });
  await server.listen(0, "127.0.0.1");
  return server.getHttpServer().address().port;
}

const servers = {
  Express: await withPassport(),
  "Express with JSON": await withPassport(errorMiddleware),
  Fastify: await withFastify("onRequest"),
  "Fastify with JSON": await withFastify("preHandler", errorResponse),
  "Hono with JSON": await withHono(),
  Nest: await withNest(),
  "Nest on Fastify": await withNest(new FastifyAdapter()),
};

// The frameworks log what nobody has caught.
console.error = () => {};
for (const [name, port] of Object.entries(servers)) {
  const url = `http://127.0.0.1:${port}`;
  const [cookie] = (await fetch(`${url}/login?username=ann&password=a`)).headers.getSetCookie();
  const user = cookie === undefined ? { "x-user": "ann" } : { cookie: cookie.split(";")[0] };
  const post = (path, body, headers = user) =>
    fetch(url + path, { method: "POST", body, headers: { "content-type": "application/json", ...headers } });

  const who = await post("/api/orders/who", "[]");
  assert.deepEqual([await who.json(), who.headers.get("content-type")], ["ann", "application/json"], name);
  if (cookie !== undefined) assert.ok(who.headers.has("set-cookie"), name);
  if (name.startsWith("Fastify")) assert.ok(who.headers.has("access-control-allow-origin"), name);
  assert.equal(await (await fetch(`${url}/api/orders/who`, { headers: user })).json(), "ann", name);
  assert.equal((await post("/api/orders/who", "[]", {})).status, name.startsWith("Nest") ? 403 : 401, name);

  const events = await fetch(`${url}/api/orders/who`, { headers: { ...user, accept: "text/event-stream" } });
  let heard = "";
  for await (const piece of events.body) if ((heard += Buffer.from(piece)).includes("data:")) break;
  assert.match(heard, /data: "ann"/, name);
  for await (const answer of browserClient(`${url}/api`, { headers: () => user }).orders.who.live()) {
    assert.equal(answer, "ann", name);
    break;
  }
  const described = await (await fetch(`${url}/api/openapi.json`, { headers: user })).json();
  assert.deepEqual(described.servers, [{ url: "/api" }], name);

  assert.equal((await fetch(`${url}/admin/metrics`)).status, 403, name);
  assert.match(await (await fetch(`${url}/admin`, { headers: user })).text(), /^<!doctype html>/, name);
  assert.match(await (await fetch(`${url}/admin/metrics`, { headers: user })).text(), /maceken_info/, name);
  assert.equal((await (await post("/admin/ask", '{"command":"status"}')).json()).name, "shop", name);

  for (const [what, [, status, words]] of Object.entries(calls)) {
    const response = await fetch(`${url}/call/${what}`);
    const body = await response.text();
    assert.equal(response.status, status, `${name}, ${what}`);
    assert.match(body, words, `${name}, ${what}`);
    assert.doesNotMatch(body, /maceken.dist/, `${name}, ${what}`);
    if (what === "unknown" && name === "Fastify with JSON") assert.doesNotMatch(body, /nothing/);
    if (what === "rejection" && name.endsWith("JSON"))
      assert.deepEqual(JSON.parse(body).details, { code: "NO", left: 0 });
  }
}
await node.stop();
process.exit(0);
