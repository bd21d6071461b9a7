#!/usr/bin/env node
// The command `maceken`, which starts dist/bundle/maceken.js. This file is not built, so that package managers also link the
// command of a copy from git that they have not built. Such a copy can then say what to do, and a clone builds itself.
try {
  await import("../dist/bundle/maceken.js");
} catch (error) {
  const { existsSync } = await import("node:fs");
  if (existsSync(new URL("../dist/bundle/maceken.js", import.meta.url))) throw error;
  const { runUnbuilt } = await import("./not-built.js");
  await runUnbuilt();
}
