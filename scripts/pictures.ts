/** `npm run site:picture`: takes the pictures in the README and the documents again. Each subject has its own script. */
import { campaignOptions, wrong } from "../test/lib/campaign-command.ts";

const command = "npm run site:picture";
const scripts: ReadonlyMap<string, string> = new Map([
  ["demo", "./demo-picture.ts"],
  ["dashboard", "./dashboard-pictures.ts"],
  ["timeline", "./timeline-picture.ts"],
]);

const { words } = campaignOptions({
  command,
  about: "Takes the pictures of the demo and the dashboard for the README and the website. It needs Chromium.",
  options: {},
  words: "demo, dashboard or timeline (default: all)",
  again: "Each run overwrites the pictures.",
});
for (const word of words) if (!scripts.has(word)) wrong(command, `There are no pictures of ${JSON.stringify(word)}.`);
for (const [subject, script] of scripts) if (words.length === 0 || words.includes(subject)) await import(script);
