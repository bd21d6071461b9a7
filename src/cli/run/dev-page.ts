/**
 * `maceken dev --page`: serves a folder of files that use the nodes. It runs in the parent process, so the page stays while
 * nodes come and go, and gives all nodes the page's origin. Only for this machine, and only for the page itself.
 */
import { createReadStream, statSync } from "node:fs";
import { createServer, type IncomingMessage, request as httpRequest, type ServerResponse } from "node:http";
import { extname, join } from "node:path";
import { pipeline } from "node:stream";
import { isFromElsewhere } from "../../node/http/admin-access.ts";
import { defaultHttpLimits } from "../../node/http/http-limits.ts";
import { packageFile } from "../command/package-files.ts";

export interface PageNode {
  /** Where it accepts HTTP requests, on 127.0.0.1. */
  readonly port: number;
  /** The URL of its dashboard. */
  readonly dashboard: string;
  kill(): void;
}

const mediaTypes: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".mjs": "text/javascript; charset=utf-8",
  ".json": "application/json",
  ".svg": "image/svg+xml",
  ".png": "image/png",
  ".jpg": "image/jpeg",
};

/** Resolves with the function that stops the server, or with undefined if the port is taken. */
export function servePage(
  folder: string,
  port: number,
  nodeNamed: (name: string) => PageNode | undefined,
): Promise<(() => void) | undefined> {
  const server = createServer((request, response) => {
    // Checking Host prevents DNS rebinding by another site.
    if (!/^(?:localhost|127\.0\.0\.1)(?::\d+)?$/.test(request.headers.host ?? ""))
      return end(response, 403, "this page is only for localhost");
    const [, linked] = /^\/maceken\/dashboards\/([\w.-]+)$/.exec(request.url!) ?? [];
    const dashboard = linked && nodeNamed(linked)?.dashboard;
    if (dashboard !== undefined) return void response.writeHead(302, { location: dashboard }).end();
    const [, name, path] = /^\/nodes\/([\w.-]+)(\/.*)?$/.exec(request.url!) ?? [];
    if (name === undefined) return sendFile(folder, request, response);
    const node = nodeNamed(name);
    if (node === undefined) return end(response, 404, `there is no node ${name}`);
    if (path !== undefined) return forward(request, response, node.port, path);
    if (request.method !== "DELETE") return end(response, 405, "DELETE kills the node");
    if (isFromElsewhere(request.headers)) return end(response, 403, "a page of another site may not kill a node");
    node.kill();
    end(response, 200, "killed");
  });
  // The forwarded answers announce the node's timeout, and clients reuse a connection for that long.
  server.keepAliveTimeout = defaultHttpLimits.keepAliveMs;
  return new Promise((resolve) => {
    server.once("error", () => resolve(undefined));
    server.listen(port, "127.0.0.1", () => resolve(() => server.close().closeAllConnections()));
  });
}

function end(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { "content-type": "text/plain; charset=utf-8" }).end(`${text}\n`);
}

function forward(request: IncomingMessage, response: ServerResponse, port: number, path: string): void {
  const { method, headers } = request;
  const onward = httpRequest(
    { host: "127.0.0.1", port, path: encodeURI(path).replaceAll("%25", "%"), method, headers, agent: false },
    (answer) => {
      response.writeHead(answer.statusCode!, answer.headers).flushHeaders();
      pipeline(answer, response, () => {});
    },
  );
  onward.on("error", () => (response.headersSent ? response.destroy() : end(response, 502, "the node is away")));
  response.once("close", () => onward.destroy());
  request.pipe(onward);
}

function sendFile(folder: string, { url, method }: IncomingMessage, response: ServerResponse): void {
  const file = fileOf(folder, url!.split("?")[0]!);
  if (file === undefined) return end(response, 404, "there is no such file");
  if (method !== "GET" && method !== "HEAD") return end(response, 405, "files can only be read");
  const type = mediaTypes[extname(file)] ?? "application/octet-stream";
  // Forbid frames of other sites, against clickjacking.
  response.writeHead(200, {
    "content-type": type,
    "cache-control": "no-store",
    "content-security-policy": "frame-ancestors 'self'",
  });
  pipeline(createReadStream(file), response, () => {});
}

/** Undefined if there is no such file in the folder. Hidden files, such as .env, do not count. */
function fileOf(folder: string, path: string): string | undefined {
  if (path === "/maceken/browser.js") return packageFile("dist/bundle/browser.js");
  try {
    const names = decodeURIComponent(path.replace(/\/$/, "/index.html")).split(/[\\/]/);
    const file = join(folder, ...names);
    return !names.some((name) => name.startsWith(".")) && statSync(file).isFile() ? file : undefined;
  } catch {
    return undefined;
  }
}
