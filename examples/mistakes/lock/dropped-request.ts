/** A request that is dropped gets no answer, and its worker waits for ever. Use "defer". */
import type { Messages } from "maceken";
import { Lock, lockWorld } from "../lock.ts";

export class Drops extends Lock {
  static override readonly messages: Messages<Lock> = {
    ...Lock.messages,
    acquire: { guard: (lock) => lock.lease === undefined, otherwise: "drop" },
  };
}

export default lockWorld({ Lock: Drops });
