/** The node of the campaign with sleeping keys. Its arguments are the data directory, the HTTP address and the app's version. */
import { startNode } from "maceken";
import { bankApp } from "./sleep-services.ts";

const [data, http, version] = process.argv.slice(2) as [string, string, string];
process.once("disconnect", () => process.exit(0));
await startNode({
  app: bankApp(Number(version)),
  name: "bank",
  data,
  http,
  audit: "rolling",
  slowTurnMs: 0,
  onNote({ level, code = "", message }) {
    if (level === "error") process.send!(`${code} ${message}`);
  },
});
