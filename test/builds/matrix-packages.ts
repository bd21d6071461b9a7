/**
 * Installs the tools that `npm run campaign -- matrix` tries beside maceken. They are too many and too large for this repository's own
 * `node_modules`, so they go into a folder that is kept between runs: `$MACEKEN_MATRIX`, or one in the system's temporary
 * directory.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { packInto } from "../lib/consumer-project.ts";

export const matrixFolder = process.env["MACEKEN_MATRIX"] ?? join(tmpdir(), "maceken-matrix");

/** Groups that can live in one `node_modules`. */
const groups = {
  builds: {
    "@rollup/plugin-terser": "1",
    "@swc/core": "1",
    esbuild: "0.28",
    rolldown: "1",
    rollup: "4",
    "swc-loader": "0.2",
    tsdown: "0",
    tsup: "8",
    typescript: "5.9",
    vite: "8",
    webpack: "5",
  },
  jest: { "@jest/globals": "30", "@swc/core": "1", "@swc/jest": "0.2", jest: "30", "ts-jest": "29", typescript: "5.9" },
  vitest3: { vite: "7", vitest: "3" },
  vitest5: { vitest: "5" },
  runtimes: { bun: "1", deno: "2", esbuild: "0.28" },
  servers: {
    "@fastify/cors": "11",
    "@hono/node-server": "latest",
    "@nestjs/common": "11",
    "@nestjs/core": "11",
    "@nestjs/platform-express": "11",
    "@nestjs/platform-fastify": "11",
    "@swc/core": "1",
    express: "5",
    "express-session": "1",
    fastify: "5",
    hono: "5",
    passport: "0.7",
    "passport-local": "1",
    "reflect-metadata": "0.2",
    rxjs: "7",
    typescript: "5.9",
  },
  openapi: {
    "@types/node": "26",
    "@valibot/to-json-schema": "1",
    arktype: "3",
    "openapi-fetch": "0",
    "openapi-typescript": "7",
    typescript: "5.9",
    valibot: "1",
    zod: "4",
  },
  // `npm test` uses these, so Next.js has a fixed version. The last three are for `maceken new --with`.
  next: {
    "@types/node": "26",
    "@types/react": "19",
    "@types/react-dom": "19",
    next: "16.5.3",
    react: "19",
    "react-dom": "19",
    typescript: "6.0",
    "@hono/node-server": "latest",
    express: "5",
    hono: "5",
  },
} as const;

export type Group = keyof typeof groups;

let tarball: string | undefined;

export function isInstalled(group: Group): boolean {
  return existsSync(join(matrixFolder, group, "node_modules/.package-lock.json"));
}

/** The folder of a group, with its packages and the newest build of maceken. */
export function install(group: Group): string {
  const folder = join(matrixFolder, group);
  mkdirSync(folder, { recursive: true });
  tarball ??= packInto(matrixFolder).file;
  const manifest = { name: `matrix-${group}`, private: true, type: "module", dependencies: groups[group] };
  writeFileSync(join(folder, "package.json"), JSON.stringify(manifest));
  const npm = (...args: string[]): unknown =>
    execFileSync("npm", [...args, "--no-audit", "--no-fund", "--loglevel=error", "--ignore-scripts"], {
      cwd: folder,
      stdio: ["ignore", "ignore", "inherit"],
    });
  // The state that earlier runs have left.
  rmSync(join(folder, "data"), { recursive: true, force: true });
  // npm takes a tarball with the same name and version for the one that it has.
  rmSync(join(folder, "node_modules/maceken"), { recursive: true, force: true });
  if (!isInstalled(group)) npm("install");
  npm("install", "--no-save", "--prefer-offline", tarball);
  return folder;
}
