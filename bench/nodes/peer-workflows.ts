/** MaceKen in the workload of workflows (bench/peers): a workflow is a keyed service, and a step is an effect. The argument is the data directory. */
import { app, effect, Service, startNode, type Messages } from "maceken";
import { obey } from "../lib/obey.ts";
import { countSteps, steps } from "../programs/steps.ts";

const options = { concurrency: 100 };
const effects = {
  reserve: effect((_context, trail: string) => steps.reserve(trail), options),
  charge: effect((_context, trail: string) => steps.charge(trail), options),
  ship: effect((_context, trail: string) => steps.ship(trail), options),
};

class Order extends Service<typeof effects> {
  static readonly messages: Messages<Order> = { run: true };
  readonly id: string;
  /** The order stays when it has finished, because the other systems keep their finished workflows too. */
  result: string | undefined;

  constructor(id: string) {
    super();
    this.id = id;
  }

  async run(): Promise<string> {
    const reserved = await this.turn.outside("reserve", this.id);
    const charged = await this.turn.outside("charge", reserved);
    this.result = await this.turn.outside("ship", charged);
    return this.result;
  }
}

const shop = app({ version: 1, defaults: "0.7" }).keyed("orders/:id", Order).outside(effects);
const node = await startNode({ app: shop, name: "shop", data: process.argv[2]!, http: "127.0.0.1:0" });

obey({ port: () => node.address.http!.port, steps: countSteps, exit: () => node.stop() });
