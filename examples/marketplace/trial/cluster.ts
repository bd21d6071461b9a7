/** The four apps of the marketplace as a fleet: which file each runs, and where parcels' labels are kept. */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { Fleet } from "../../lib/fleet.ts";
import { Deployments } from "./deployments.ts";
import type { TrialOptions } from "./options.ts";
import { PlantedBug } from "./planted-bug.ts";
import type { NodeProcess } from "../../lib/node-process.ts";

const apps = {
  bank: "bank/bank.ts",
  auction: "auction/auction.ts",
  shipper: "shipper/shipper.ts",
  traders: "traders/trader.ts",
};
export type NodeName = keyof typeof apps;

const here = new URL("../", import.meta.url);

export class Cluster {
  readonly labels: string;
  readonly deployments: Deployments | undefined;
  readonly #fleet: Fleet;
  readonly #bug: PlantedBug | undefined;

  private constructor(fleet: Fleet, labels: string, bug: PlantedBug | undefined, deployments: Deployments | undefined) {
    this.#fleet = fleet;
    this.labels = labels;
    this.#bug = bug;
    this.deployments = deployments;
  }

  static async prepare(
    folder: string,
    {
      log,
      withoutKen,
      withBug,
      withDeployments,
    }: Pick<TrialOptions, "log" | "withoutKen" | "withBug" | "withDeployments">,
  ): Promise<Cluster> {
    const labels = join(folder, "labels");
    mkdirSync(labels);
    const bug = withBug ? new PlantedBug() : undefined;
    const deployments = withDeployments ? new Deployments() : undefined;
    const fleet = await Fleet.prepare({
      folder,
      apps: {
        ...Object.fromEntries(Object.entries(apps).map(([name, file]) => [name, new URL(file, here)])),
        ...(bug === undefined ? {} : { auction: bug.file.url }),
        ...(deployments && { bank: deployments.files.bank.url, auction: deployments.files.auction.url }),
      },
      environment: { LABELS_FOLDER: labels },
      log,
      flags: withoutKen ? ["--without-durability"] : [],
    });
    return new Cluster(fleet, labels, bug, deployments);
  }

  get nodes(): readonly NodeProcess[] {
    return this.#fleet.nodes;
  }

  get urls(): Readonly<Record<NodeName, string>> {
    return Object.fromEntries(this.nodes.map((node) => [node.name, node.http])) as Record<NodeName, string>;
  }

  get ready(): boolean {
    return this.#fleet.ready;
  }

  /** Starts all nodes; false when they are not ready in time. */
  start(withinMs: number): Promise<boolean> {
    return this.#fleet.start(withinMs);
  }

  /** Deploys the auction house without its planted bug. Returns how many calls had waited for that. */
  async repair(): Promise<number> {
    return (await this.#bug?.repair(this.#fleet)) ?? 0;
  }

  /** Runs the deployments of `--with-deployments`, if the trial has them. */
  async deploy(seconds: number, announce: (what: string) => void): Promise<void> {
    await this.deployments?.run(this.#fleet, seconds, announce);
  }

  stop(): void {
    this.#fleet.stop();
  }
}
