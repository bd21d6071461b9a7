/** Goal: `maceken find` gets from a node of 0.2.0 what its dashboard can answer, and says what it cannot. Method: the kept package. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { bankApp, Folder } from "../lib/harness.ts";
import { releasesSince } from "../fixtures/releases.ts";
import { eventually, Installation } from "../lib/installation.ts";

test("a node of 0.2.0 is searched in part, and gets only its own token", async () => {
  const token = "token-of-city-012345";
  const old = new Installation(releasesSince("0.2.0")[0]!, "0.2.0");
  old.env["MACEKEN_ADMIN_TOKEN"] = token;
  writeFileSync(join(old.directory, "city.ts"), bankApp);
  const node = await old.node("city.ts", "city", "data", "--admin", "0", "--peer", "north=127.0.0.1:1");
  await node.post("bank/open", ["order-4005"]);
  await node.post("bank/open", ["order-14005"]);
  await node.post("bank/poison", []);
  const address = `127.0.0.1:${(node.ready["admin"] as { port: number }).port}`;
  const folder = new Folder();
  const find = async (word: string, list: string): Promise<string> => {
    folder.write("nodes.txt", list);
    return (await folder.ask("find", word, "--nodes", "nodes.txt")).stdout;
  };
  const found = await find("4005", `city ${address} ${token}\nother ${address} ${token}`);
  assert.match(found, /state +bank\.accounts\["order-4005"\]\n.*\n +It runs 0\.2\.0.*Upgrade it/);
  assert.match(found, /^other: not searched.*another node has this address[^]*^north: not searched/m);
  assert.match(await find("4005", `city ${address} ${token}x`), /it refuses the token/);
  await eventually("the dead letter", async () =>
    /dead letter/.test(await find("swallow", `city ${address} ${token}`)),
  );
});
