/** A program that runs two parts as workers of node:cluster, and prints their port for HTTP. Argument: the data directory. */
import cluster from "node:cluster";
import { startNode } from "maceken";
import { carts } from "./carts.ts";

if (cluster.isPrimary) for (const part of ["0/2", "1/2"]) cluster.fork({ PART: part });
else {
  const part = process.env["PART"] as "0/2";
  const node = await startNode({ app: carts(), name: "carts", part, data: process.argv[2]!, http: "127.0.0.1:0" });
  console.log(node.address.http!.port);
}
