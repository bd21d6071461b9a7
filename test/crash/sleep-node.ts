/** The node of the campaign with sleeping keys. Its arguments are the data directory, the HTTP address and the app's version. */
import { startNode } from "maceken";
import { bankApp } from "./sleep-services.ts";

const [data, http, version] = process.argv.slice(2) as [string, string, string];
process.once("disconnect", () => process.exit(0));
const node = await startNode({
  app: bankApp(Number(version)),
  name: "bank",
  data,
  http,
  admin: "127.0.0.1:0",
  audit: "rolling",
  slowTurnMs: 0,
  onNote({ level, code = "", message }) {
    if (level === "error") process.send!(`${code} ${message}`);
  },
});

const counted = { key_visits: 0, buffer_flushes: 0 };
setInterval(async () => {
  const answer = fetch(`http://127.0.0.1:${node.address.admin!.port}/metrics`).then((response) => response.text());
  const text = await answer.catch(() => undefined);
  if (text === undefined) return;
  const risen = (name: keyof typeof counted): number => {
    const before = counted[name];
    counted[name] = Number(new RegExp(`^maceken_${name}_total (\\d+)`, "m").exec(text)?.[1] ?? 0);
    return counted[name] - before;
  };
  process.send!({ visits: risen("key_visits"), flushes: risen("buffer_flushes") });
}, 1_000);
