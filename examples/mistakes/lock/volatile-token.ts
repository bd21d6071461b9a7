/** After a restart, tokens begin again at 1. Store the field. */
import { volatile } from "maceken";
import { Lock, lockWorld } from "../lock.ts";

export class ForgetsTokens extends Lock {
  override token = volatile(() => 0);
}

export default lockWorld({ Lock: ForgetsTokens });
