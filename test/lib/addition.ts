/** Something that later versions might add to the protocol: a frame before whatever is written to a peer. */
import { firstOptionalFrame } from "#maceken/protocol/frame.js";
import { Session } from "#maceken/protocol/session.js";

export interface Addition {
  /** Names of the peers that it was sent to. */
  readonly sentTo: Set<string>;
  remove(): void;
}

export function plantAddition(): Addition {
  const { fill } = Session.prototype;
  const sentTo = new Set<string>();
  Session.prototype.fill = function (this: Session): boolean {
    sentTo.add(this.peer!);
    this.output.u32(3);
    this.output.u8(firstOptionalFrame + 50);
    this.output.string("?");
    return fill.call(this);
  };
  return { sentTo, remove: () => void (Session.prototype.fill = fill) };
}
