// node --import maceken/register fastify.ts
import fastify from "fastify";
import { startNode } from "maceken";
import app from "./visits.ts";

const node = await startNode({ app, name: "web", data: "data" });
const server = fastify();
// POST /api/visits/count: the app's basePath is "/api". In this hook, Fastify has not read the body yet.
server.addHook("onRequest", node.middleware);
server.get<{ Params: { page: string } }>("/visits/:page", async ({ params }) =>
  node.client("visits").count(params.page),
);
await server.listen({ port: Number(process.env["PORT"] ?? 3000), host: "127.0.0.1" });
