// node --import maceken/register express.ts
import express from "express";
import { errorMiddleware, startNode } from "maceken";
import app from "./visits.ts";

const node = await startNode({ app, name: "web", data: "data" });
const server = express();
server.use("/api", node.middleware); // POST /api/visits/count
server.get("/visits/:page", async (request, response) => {
  response.json(await node.client("visits").count(request.params.page));
});
server.use(errorMiddleware); // a Rejection as JSON; Express itself sends its status with a page of HTML
server.listen(Number(process.env["PORT"] ?? 3000), "127.0.0.1");
