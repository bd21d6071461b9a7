/** A keyed service that ends forgets its token, so tokens are used twice. Keep the service. */
import { Lock, lockWorld } from "../lock.ts";

export class TidiesUp extends Lock {
  override release(token: number) {
    super.release(token);
    if (this.lease === undefined) this.turn.end();
  }
}

export default lockWorld({ Lock: TidiesUp });
