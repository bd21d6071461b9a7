/** The project that `new --with product` of a release has made, once with that release and once with the newest build. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after } from "node:test";
import { brotliDecompressSync } from "node:zlib";
import { releasesSince } from "../fixtures/releases.ts";
import { installedProject, packInto } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { Site } from "../template/site.ts";

/** Both sites have the same port, secret and data, so `site` can take over from `old`. */
export async function keptProduct(version: string, packages: readonly string[]): Promise<{ old: Site; site: Site }> {
  const root = scratchDirectory("old-product");
  const [port] = await freePorts(1);
  const release = releasesSince(version)[0]!;
  const sources = brotliDecompressSync(readFileSync(release.path("sources.tar.br")));

  function install(name: string, tarball: { readonly file: string }): Site {
    const project = join(root, name);
    installedProject(project, tarball, packages);
    execFileSync("tar", ["-x", "-C", project, "--strip-components=3", "./projects/product"], { input: sources });
    return new Site(project, port!);
  }

  const old = install("released", release.packageInto(root));
  const site = install("newest", packInto(root));
  Object.assign(site.env, old.env, { DATA: join(old.project, "data") });
  after(() => Promise.all([old.stop(), site.stop()]));
  return { old, site };
}
