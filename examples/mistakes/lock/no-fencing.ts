/** A worker whose lease has ended still writes. The store must refuse old tokens. */
import { Counter, lockWorld } from "../lock.ts";

export class TrustsLeases extends Counter {
  protected override admit() {}
}

export default lockWorld({ Counter: TrustsLeases });
