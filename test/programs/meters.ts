/** Two tenants beside the services of a generated program: one builds up a backlog, and the other shows whether it is still served. */
import { effect, Service } from "#maceken/index.js";
import { burstLength } from "./program.ts";

export const meterEffects = { charge: effect(async (_, _id: string, _receipt: string) => {}) };

/** The IDs of the probes whose message and timer have run. */
export const servedProbes = new Set<string>();

const receipt = "x".repeat(600);

export class Meter extends Service<typeof meterEffects> {
  static readonly messages = { burst: true, probe: true, erase: true } as const;

  constructor(_id: string) {
    super();
  }

  burst(id: string, of: "timers" | "messages") {
    for (let index = 0; index < burstLength; index++) {
      if (of === "timers") this.turn.schedule(this.charge, 100, `${id}.${index}`);
      else void this.turn.send(this.charge, `${id}.${index}`);
    }
  }

  charge(id: string) {
    void this.turn.outside("charge", id, receipt);
  }

  probe(id: string) {
    void this.turn.send(this.wait, id);
  }

  wait(id: string) {
    this.turn.schedule(this.serve, 50, id);
  }

  serve(id: string) {
    servedProbes.add(id);
  }

  erase() {
    this.turn.erase();
  }
}
