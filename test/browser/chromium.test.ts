/** Goal and method: see pages.ts. These are the tests that need not wait. Where there is no Chromium they are left out; CI demands one. */
import assert from "node:assert/strict";
import { describe } from "node:test";
import { Browser, findBrowser } from "../lib/browser.ts";
import { testPages } from "./pages.ts";

const program = findBrowser();
assert.ok(program !== undefined || process.env["CI"] === undefined, "Chromium is not installed");

describe("a page in Chromium is right", { skip: program === undefined }, () =>
  testPages(() => Browser.start(program!, { width: 800, height: 600 }), { waits: false }),
);
