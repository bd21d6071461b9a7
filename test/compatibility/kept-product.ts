/** The projects that `new --with product` of releases has made, with the newest build. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after } from "node:test";
import { brotliDecompressSync } from "node:zlib";
import { buildPage, edit, productPackages } from "../docs/product-project.ts";
import { clockOfOlderData, olderData, recordedAnswers } from "../fixtures/older-data.ts";
import { type Release } from "../fixtures/releases.ts";
import { installedProject, packInto, writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { Site, Visitor } from "../template/site.ts";

/** The unchanged project, with its release and with the newest build. Both sites have the same port, secret and data, so `site` can take over from `old`. */
export async function releasedProduct(release: Release): Promise<{ old: Site; site: Site }> {
  const root = scratchDirectory("released-product");
  const [port] = await freePorts(1);
  const sources = brotliDecompressSync(readFileSync(release.path("sources.tar.br")));

  function install(name: string, tarball: { readonly file: string }): Site {
    const project = join(root, name);
    installedProject(project, tarball, productPackages);
    execFileSync("tar", ["-x", "-C", project, "--strip-components=3", "./projects/product"], { input: sources });
    buildPage(project);
    return new Site(project, port!);
  }

  const old = install("released", release.packageInto(root));
  const site = install("newest", packInto(root));
  Object.assign(site.env, old.env, { DATA: join(old.project, "data") });
  after(() => Promise.all([old.stop(), site.stop()]));
  return { old, site };
}

/** Starts the project of an older release on its kept data, after the upgrade steps. Ann is logged in, has added a drill, and has invited Ben. */
export async function olderProduct(version: "0.6.0" | "0.7.0" | "0.8.0") {
  const kept = olderData(`product-${version}`, version);
  const { secret, cookie, org, link, invitation } = recordedAnswers(`product-${version}`);
  const project = join(kept, "project");
  const manifest = readFileSync(join(project, "package.json"), "utf8");
  installedProject(project, packInto(kept), productPackages);
  writeFiles(project, { "package.json": manifest });
  edit(project, "app.ts", `, defaults: "${version.slice(0, 3)}"`, "");
  if (version === "0.8.0") buildPage(project);

  const site = new Site(project, (await freePorts(1))[0]!);
  after(() => site.stop());
  await site.start({ ...clockOfOlderData(), DATA: join(kept, "data"), LOGIN_SECRET: secret });
  const ann = Object.assign(new Visitor(site, "ann"), { cookie });
  return { ann, ben: new Visitor(site, "ben"), org, link, invitation };
}
