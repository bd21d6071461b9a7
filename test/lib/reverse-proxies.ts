/** Starts nginx and haproxy in front of a server, with the configurations that the documentation prints. Each is there if it is installed. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "./free-ports.ts";
import { codeBlocks, readDocument } from "./markdown.ts";

export interface ReverseProxy extends AsyncDisposable {
  readonly port: number;
  readonly url: string;
}

const programs = {
  nginx: process.env["MACEKEN_NGINX"] ?? "nginx",
  haproxy: process.env["MACEKEN_HAPROXY"] ?? "haproxy",
};

export function isInstalled(name: keyof typeof programs): boolean {
  return spawnSync(programs[name], ["-v"]).status === 0;
}

function printed(language: string): string {
  return codeBlocks(readDocument("docs/recipes/gateway.md")).find((block) => block.language === language)!.text;
}

/** `folder`: for its files. `port`: of the server behind it. `locations` are added to those of the guide. */
export async function startNginx(folder: string, port: number, locations = ""): Promise<ReverseProxy> {
  const [own] = await freePorts(1);
  const http = printed("nginx")
    .replace("127.0.0.1:8080", `127.0.0.1:${port}`)
    .replace("listen 443 ssl", `listen 127.0.0.1:${own}`)
    .replace("location /api/", (first) => `${locations}\n${first}`)
    .replaceAll(/ssl_\w+ .*;/g, "");
  return startNginxWith(folder, http, own!);
}

/** `http`: the content of the block `http`, which listens on `port`. */
export function startNginxWith(folder: string, http: string, port: number): Promise<ReverseProxy> {
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`);
  const user = process.getuid?.() === 0 ? "user root;" : "";
  const main = `${user} daemon off; worker_processes 1; pid pid; error_log stderr; events {} http { access_log off; ${temporary.join(" ")}`;
  const file = join(folder, "nginx.conf");
  writeFileSync(file, `${main}\n${http}\n}\n`);
  return start(programs.nginx, ["-p", folder, "-c", file, "-e", "stderr"], port);
}

export async function startHaproxy(folder: string, port: number): Promise<ReverseProxy> {
  const [own] = await freePorts(1);
  const frontend = printed("text").replace(/bind .*/, `bind 127.0.0.1:${own}`);
  const times = "defaults\n  timeout connect 10s\n  timeout client 60s\n  timeout server 60s\n";
  const file = join(folder, "haproxy.cfg");
  writeFileSync(file, `${times}${frontend}backend nodes\n  mode http\n  server node 127.0.0.1:${port}\n`);
  return start(programs.haproxy, ["-db", "-f", file], own!);
}

async function start(program: string, options: string[], port: number): Promise<ReverseProxy> {
  const child = spawn(program, options, { stdio: "ignore" });
  const url = `http://127.0.0.1:${port}`;
  while ((await fetch(url).catch(() => undefined)) === undefined) {
    assert.equal(child.exitCode, null, `${program} runs`);
    await delay(20);
  }
  const stop = async (): Promise<void> => {
    if (child.exitCode === null && child.kill()) await once(child, "exit");
  };
  return { port, url, [Symbol.asyncDispose]: stop };
}
