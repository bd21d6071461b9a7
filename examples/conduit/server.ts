// Serves the routes with node:http. Express or Hono would replace most of this file.
import { createServer, type IncomingMessage, type Server } from "node:http";
import { isRejection, MaceKenError, Rejection } from "maceken";
import { z } from "zod";
import type { ConduitNode } from "./main.ts";
import { routesOf } from "./routes.ts";
import { sessionOf } from "./secrets.ts";

const maxBodyBytes = 500_000;
const headers = {
  "content-type": "application/json",
  "access-control-allow-origin": "*",
  "access-control-allow-headers": "authorization, *",
  "access-control-allow-methods": "*",
};

export function serverOf(node: ConduitNode): Server {
  const routes = Object.entries(routesOf(node)).map(([name, run]) => ({
    pattern: new RegExp(`^${name.replace(" ", " /api").replaceAll("*", "([^/]+)")}$`),
    status: name === "POST /users" || name === "POST /articles" ? 201 : 200,
    run,
  }));

  async function answer(request: IncomingMessage): Promise<[status: number, body?: unknown]> {
    if (request.method === "OPTIONS") return [204];
    const url = new URL(`http://conduit${request.url}`);
    const line = `${request.method} ${url.pathname}`;
    const route = routes.find(({ pattern }) => pattern.test(line));
    if (route === undefined) throw new Rejection("there is no such endpoint", { status: 404 });
    const params = route.pattern.exec(line)!.slice(1).map(decodeURIComponent) as [string, string];
    const body = await bodyOf(request);
    const token = request.headers.authorization?.replace(/^Token /, "") ?? "";
    const viewer = token === "" ? undefined : await node.client("site").userWithSession(sessionOf(token));
    const value = await route.run({ params, query: Object.fromEntries(url.searchParams), body, token, viewer });
    return value === undefined ? [204] : [route.status, value];
  }

  return createServer(async (request, response) => {
    const [status, body] = await answer(request).catch((error: unknown) => {
      const [status, messages] = explain(error);
      return [status, { errors: { body: messages } }] as const;
    });
    response.writeHead(status, headers).end(JSON.stringify(body));
  });
}

async function bodyOf(request: IncomingMessage): Promise<object> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request) {
    bytes += chunk.length;
    if (bytes <= maxBodyBytes) chunks.push(chunk);
  }
  if (bytes > maxBodyBytes) throw new Rejection("the request is too large", { status: 413 });
  return Object(JSON.parse(Buffer.concat(chunks).toString() || "{}"));
}

function explain(error: unknown): [status: number, messages: string[]] {
  if (isRejection(error)) {
    const { code, list, status = 422 } = (error.details ?? {}) as { code?: string; list?: string; status?: number };
    if (code === "MK_NOT_UNIQUE") return [422, [`${list!.split(".")[1]} has already been taken`]];
    return code === "MK_NO_SUCH_KEY" ? [404, ["not found"]] : [status, [error.message]];
  }
  if (error instanceof z.ZodError) return [422, error.issues.map(({ path, message }) => `${path}: ${message}`)];
  if (error instanceof SyntaxError || error instanceof URIError) return [422, [error.message]];
  if (error instanceof MaceKenError && error.code === "MK_ARGUMENTS_INVALID") return [422, [error.message]];
  if ((error as { status?: number }).status === 503) return [503, ["try again later"]];
  console.error(error);
  return [500, ["something has gone wrong"]];
}
