/** One slip in a thousand is picked for an audit, and that path forgets the PIN. Only log there. */
import { Desk, deskWorld } from "../desk.ts";

export class Audits extends Desk {
  protected override pin(): string {
    if (this.turn.random() < 0.001) {
      this.turn.log.info("picked for an audit");
      return "";
    }
    return super.pin();
  }
}

export default deskWorld(Audits);
