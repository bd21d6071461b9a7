// `npm run build` bundles the page, so that the server needs no bundler in production.
import { build } from "esbuild";
import { recordBuild, scriptFile } from "./built-page.ts";

const { metafile } = await build({
  entryPoints: ["page.tsx"],
  outfile: scriptFile,
  bundle: true,
  minify: true,
  metafile: true,
});
recordBuild(["build.ts", "tsconfig.json", ...Object.keys(metafile.inputs)]);
