/**
 * Makes many equal Durable Objects by copying the database of one. workerd needs about ten flushes and 4 ms of processor time to create
 * an object, one at a time, so requests would take more than ten minutes for 100,000 orders. The copies are what those requests would leave.
 */
import { spawnSync } from "node:child_process";
import { copyFileSync, existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

/** workerd closes an object's database after ten idle seconds. */
const closeTimeoutMs = 90_000;

/** `directory` is that of the running workerd. It must not have any order yet. */
export async function copyOrders(port: number, directory: string, count: number, content: unknown): Promise<void> {
  await post(port, "/order/key0/place", JSON.stringify(content));
  const ids = (await post(port, `/order-ids/${count}`, "")).split(" ");
  const [original, ...copies] = ids.map((id) => join(directory, "order", `${id}.sqlite`));
  const deadline = Date.now() + closeTimeoutMs;
  while (existsSync(`${original}-wal`)) {
    if (Date.now() > deadline) throw new Error(`workerd has not closed ${original}`);
    await sleep(200);
  }
  for (const copy of copies) copyFileSync(original!, copy);
  // Otherwise the disk would still be writing the copies during the measurement.
  spawnSync("sync", ["--file-system", directory]);
}

async function post(port: number, path: string, body: string): Promise<string> {
  const headers = { "idempotency-key": "first" };
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { method: "POST", headers, body });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
  return text;
}
