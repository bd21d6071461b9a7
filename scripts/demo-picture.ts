/**
 * Takes the pictures of the demo that the site's front page shows. It starts `npm run dev` with empty data,
 * places orders in Chromium, and presses the button that kills the stock's process.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Browser, findBrowser } from "../test/lib/browser.ts";
import { repository } from "../test/lib/consumer-project.ts";

const zoom = 1.25;
const size = { width: 784 * zoom, height: 572 * zoom };

/** Runs in the page. Its value is the page's HTML at the moment when the stock is dead and orders wait for it. */
const killTheStock = `(async () => {
  const find = (selector) => document.querySelector(selector);
  const until = async (isTrue) => {
    for (const end = Date.now() + 60000; !isTrue(); await new Promise((resolve) => setTimeout(resolve, 10)))
      if (Date.now() > end) throw new Error("the demo did not get to " + isTrue);
  };
  for (const [ordered, item] of ["apples", "apples", "pears", "apples"].entries()) {
    await until(() => find("[role=status]").textContent.startsWith(ordered + " ordered"));
    find("#" + item).click();
  }
  await until(() => /^4 ordered.*0$/.test(find("[role=status]").textContent) && !find(".waiting"));
  find("#stock .kill").click();
  await until(() => find("#stock.away"));
  for (const item of ["apples", "pears", "apples"]) find("#" + item).click();
  // The page dims buttons that have just moved, for a moment.
  await new Promise(requestAnimationFrame);
  await until(() => !find("[aria-disabled]"));
  find("body script").remove();
  return document.body.innerHTML;
})()`;

const chromium = findBrowser();
if (chromium === undefined) throw new Error("Install Chromium, or set $CHROMIUM to its path.");
const folder = mkdtempSync(join(tmpdir(), "maceken-demo-"));
const browser = await Browser.start(chromium, size);
const dev = spawn("npm", ["run", "dev", "--", "--data", join(folder, "data")], {
  cwd: repository,
  stdio: ["ignore", "pipe", "inherit"],
  detached: true,
});
const ended = once(dev, "close");
try {
  await browser.visit(await addressOfPage());
  const body = await browser.evaluate<string>(killTheStock);
  // The stock is back after two seconds, so both pictures are taken of a copy of that moment.
  const style = readFileSync(join(repository, "create-maceken/page/page.css"), "utf8");
  const framing = `html { zoom: ${zoom}; overflow: hidden } body { margin: 1rem auto; padding: 0 1.5rem }`;
  const copy = join(folder, "moment.html");
  writeFileSync(copy, `<!doctype html><meta charset="utf-8"><style>${style}${framing}</style><body>${body}`);
  await browser.open(copy);
  for (const [file, isDark] of [
    ["docs/demo.webp", false],
    ["site/.vitepress/theme/demo-dark.webp", true],
  ] as const) {
    await browser.prefersDark(isDark);
    writeFileSync(join(repository, file), await browser.picture("webp"));
    console.log(file);
  }
} finally {
  await browser.close();
  if (dev.exitCode === null) process.kill(-dev.pid!, "SIGINT");
  await ended;
  rmSync(folder, { recursive: true, force: true });
}

async function addressOfPage(): Promise<string> {
  for await (const line of createInterface(dev.stdout)) {
    const address = /http:\/\/localhost:3\d{3}\b/.exec(line)?.[0];
    if (address === undefined) continue;
    setImmediate(() => dev.stdout.resume());
    return address;
  }
  throw new Error("npm run dev ended before it served its page.");
}
