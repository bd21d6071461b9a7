/** If the work is refused, the lock stays taken until its lease ends. Release it in `finally`. */
import { lockWorld, Worker } from "../lock.ts";

export class KeepsLock extends Worker {
  override async add(amount: number) {
    const token = await this.lock.acquire();
    await this.work(token, amount);
    await this.lock.release(token);
  }
}

export default lockWorld({ Worker: KeepsLock });
