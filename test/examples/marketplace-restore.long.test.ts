/**
 * Goal: when an app of the marketplace loses its disk under load and is restored from its archive, each shipment that was open on both sides
 * before the lost seconds gets its answer, and no parcel is shipped twice. Method: the real apps and customers as processes. The label
 * printer is paused, so that shipments take as long as real parcels do. Nobody touches a dead letter or repeats a call.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { Dice } from "../../examples/lib/dice.ts";
import { Fleet } from "../../examples/lib/fleet.ts";
import { NodeProcess } from "../../examples/lib/node-process.ts";
import type { AuctionAudit } from "../../examples/marketplace/auction/api.ts";
import type { ShipperAudit } from "../../examples/marketplace/shipper/api.ts";
import { Customers } from "../../examples/marketplace/trial/customers.ts";
import { HttpClient } from "../../examples/marketplace/trial/http-client.ts";
import { Ledger } from "../../examples/marketplace/trial/ledger.ts";
import { eventually } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { seed } from "../lib/seed.ts";

const files = { bank: "bank/bank", auction: "auction/auction", shipper: "shipper/shipper", traders: "traders/trader" };
const apps = Object.fromEntries(
  Object.entries(files).map(([name, file]) => [
    name,
    new URL(`../../examples/marketplace/${file}.ts`, import.meta.url),
  ]),
);
const minOpen = 12;

for (const victim of ["auction", "shipper"])
  test(`the shipments under way get their answers after the ${victim} has lost its disk`, async (t) => {
    const folder = scratchDirectory("marketplace");
    const archive = join(folder, "archive");
    const environment = { LABELS_FOLDER: join(folder, "labels") };
    const fleet = await Fleet.prepare({ folder, apps, environment, flags: ["--archive", archive] });
    const giveUp = new AbortController();
    t.after(() => {
      giveUp.abort();
      fleet.stop();
    });
    const maceken = async (...args: string[]): Promise<string> =>
      (await promisify(execFile)(process.execPath, [fleet.maceken, ...args])).stdout;
    assert.ok(await fleet.start(120_000));
    const urls = Object.fromEntries(fleet.nodes.map(({ name, http }) => [name, http]));
    const http = new HttpClient(urls, new Ledger(), giveUp.signal);
    const parcels = async () => (await http.read<ShipperAudit>("shipper/shipper/audit", 20_000))?.parcels ?? [];
    const lots = async () => (await http.read<AuctionAudit>("auction/house/audit", 20_000))?.lots ?? [];

    await maceken("effects", "pause", join(folder, "shipper"), "printLabel");
    const customers = new Customers(http, new Dice(seed));
    const trading = customers.trade();
    t.after(() => customers.close());
    await eventually("shipments are open", async () => (await parcels()).length >= minOpen || (await parcels()).length);
    const open = (await parcels()).map(({ lot }) => lot);
    const { executed: turn } = JSON.parse(await maceken("status", join(folder, victim), "--json"));
    const restorable = async (): Promise<number> =>
      JSON.parse(await maceken("restore", archive, "--name", victim, "--dry-run", "--json").catch(() => "{}")).turn ??
      0;
    await eventually("the archive has them", async () => (await restorable()) >= turn);
    const before = (await parcels()).length;
    await eventually("further shipments begin", async () => (await parcels()).length >= before + 3);

    const { command, http: url } = fleet.node(victim);
    fleet.node(victim).stop();
    await eventually("the process is gone", async () => !fleet.node(victim).ready);
    rmSync(join(folder, victim), { recursive: true });
    await maceken("restore", archive, join(folder, victim), "--name", victim, "--run-effects");
    const logFile = join(folder, "restored.log");
    const restored = new NodeProcess({ name: victim, command, http: url, environment, logFile });
    t.after(() => restored.stop());
    restored.start();
    const auctionLog = victim === "auction" ? logFile : fleet.node("auction").logFile;
    const note = (): string | undefined =>
      /calls to shipper are compared: .*/.exec(readFileSync(auctionLog, "utf8"))?.[0];
    await eventually("the calls are compared", async () => restored.ready && note() !== undefined);
    await maceken("effects", "resume", join(folder, "shipper"), "printLabel");

    await eventually("the open shipments are answered", async () => {
      const shipped = (await lots()).filter(({ state }) => state === "shipped").map(({ id }) => id);
      const waiting = open.filter((lot) => !shipped.includes(lot));
      return waiting.length === 0 || waiting;
    });
    const [sold, entered] = [await lots(), await parcels()];
    for (const lot of open)
      assert.deepEqual(
        entered.filter((parcel) => parcel.lot === lot).map(({ label }) => label),
        [sold.find(({ id }) => id === lot)!.label],
      );
    t.diagnostic(`${open.length} shipments were open; the open ${note()}`);
    customers.close();
    giveUp.abort();
    await trading;
  });
