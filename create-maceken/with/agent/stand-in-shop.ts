// A STAND-IN for your own systems. It moves no money and sends no mail: it writes files into data/shop, where you can count them.
import { appendFile, mkdir, writeFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";

const folder = "data/shop";

/** The work is done before this wait, so a kill during it loses only the confirmation. That is the hard case. */
const confirmation = (): Promise<void> => sleep(3_000);

export async function findOrder(order: number): Promise<string> {
  return `Order ${order}: a teapot for 2400 cents, which arrived broken.`;
}

/** One file for each key, so a repetition changes nothing. Payment providers work in this way. */
export async function refund(order: number, cents: number, idempotencyKey: string): Promise<string> {
  await mkdir(`${folder}/refunds`, { recursive: true });
  await writeFile(`${folder}/refunds/${encodeURIComponent(idempotencyKey)}.json`, JSON.stringify({ order, cents }));
  await confirmation();
  return `Refunded ${cents} cents for order ${order}.`;
}

/** One line for each call, so a repetition would be a second mail. */
export async function sendMail(order: number, text: string): Promise<string> {
  await mkdir(folder, { recursive: true });
  await appendFile(`${folder}/mails.jsonl`, `${JSON.stringify({ order, text })}\n`);
  await confirmation();
  return `Sent a mail to the customer of order ${order}.`;
}
