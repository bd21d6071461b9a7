/** Goal and method: see pages.ts. All of its tests, in each browser that is installed. */
import { describe } from "node:test";
import { Browser, findBrowser } from "../lib/browser.ts";
import { findFirefox, Firefox } from "../lib/firefox.ts";
import { testPages } from "./pages.ts";

const [chromium, firefox] = [findBrowser(), findFirefox()];

describe("a page in Chromium is right", { skip: chromium === undefined }, () =>
  testPages(() => Browser.start(chromium!, { width: 800, height: 600 }), { waits: true }),
);

describe("a page in Firefox is right", { skip: firefox === undefined }, () =>
  testPages(() => Firefox.start(firefox!), { waits: true }),
);
