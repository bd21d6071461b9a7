/**
 * The rules of the handshake. Judges a greeting: whether the two nodes may talk, whether one of them runs on older
 * data, and which of two connections between the same nodes stays. This file only decides; the kernel acts. The table
 * of all cases is in docs/internals/protocol.md, "Who knows whom".
 *
 * A *greeting* is the first frame on a connection. An *incarnation* identifies a node's data since its birth or last
 * restore.
 */
import { isName } from "../base/address.ts";
import { MaceKenError } from "../base/error.ts";
import { endingIncarnation, type Channel } from "./channel.ts";
import { minMessageLimitBytes, type Hello } from "./frame.ts";
import { beginningOf, isLater } from "./incarnation.ts";

/**
 * Throws if this greeting ends the connection, with the reason. `proved`: the transport has proved the peer's key, so
 * each side may have its own names for nodes. Without that proof, names are the only way to tell nodes apart.
 */
export function checkGreeting(
  hello: Hello,
  self: { readonly node: string; readonly incarnation: string },
  dialled: string | undefined,
  proved: boolean,
): void {
  if (!isName(hello.node) || hello.incarnation === "" || hello.incarnation === endingIncarnation)
    throw new MaceKenError("MK_FRAME_MALFORMED", "the handshake does not contain a valid name");
  if (hello.maxMessageBytes < minMessageLimitBytes)
    throw new MaceKenError(
      "MK_FRAME_MALFORMED",
      `the handshake limits messages to ${hello.maxMessageBytes} bytes; the least is ${minMessageLimitBytes}`,
    );
  if (proved) {
    // Incarnations are random, so no other node has the same: this is the node's own greeting, sent back to it.
    if (hello.incarnation === self.incarnation)
      throw new MaceKenError("MK_FRAME_MALFORMED", "this node received its own handshake");
    return;
  }
  if (hello.node === self.node) {
    if (hello.incarnation !== self.incarnation)
      throw new MaceKenError("MK_PEER_NAME_TAKEN", `another node is also called ${self.node}`);
    throw new MaceKenError("MK_PEER_NAME_TAKEN", "this node has connected to itself", {
      remedy: "Give --peer the address of the other node.",
    });
  }
  if (dialled !== undefined && hello.node !== dialled) {
    throw new MaceKenError("MK_PEER_UNKNOWN", `the node at the address of ${dialled} is called ${hello.node}`, {
      remedy: "Correct the address or the name in --peer.",
    });
  }
}

/** What this node knows of the peer, beside the channel's sequence numbers. */
export interface Acquaintance {
  /** This node's own incarnation towards the peer. */
  readonly self: string;
  /** Incarnations of the peer that have ended. */
  readonly ended: readonly string[];
}

/**
 * What a greeting means for the channel:
 * - "open": both know each other, and the numbers fit.
 * - "meet": a first contact. It must be durable before the session opens.
 * - "begin anew": the peer has a new incarnation. The channel starts again, and this must be durable too.
 * - "tell": the peer does not know this node yet, or knows it by another incarnation. This node's greeting tells it.
 *
 * If the data of one side are older than what the other has seen, MK_PEER_ROLLED_BACK is thrown.
 *
 * This relies on one rule: a node opens a session only when the other's incarnation is durable in its own log. So a
 * node that has ever sent or received a message in an incarnation knows the other for as long as that incarnation
 * lasts. If it no longer does, it runs on older data, such as a backup that was copied back by hand.
 */
export type Judgement = "open" | "meet" | "begin anew" | "tell";

export function judgeGreeting(hello: Hello, channel: Channel, { self, ended }: Acquaintance): Judgement {
  const { node, incarnation, knownIncarnation } = hello;
  const knowsUs = knownIncarnation === self;
  const spoken = channel.received > 0 || channel.acknowledged > 0;
  if (!knowsUs && beginningOf(knownIncarnation) !== undefined && !isLater(self, knownIncarnation))
    throw otherData("this node", self, node, knownIncarnation);
  if (incarnation === channel.incarnation) {
    if (knowsUs) {
      checkNumbers(hello, channel);
      return "open";
    }
    if (!spoken) return "tell";
    throw rolledBack(
      knownIncarnation === ""
        ? `${node} does not know this node, with which it has exchanged messages: its data are older than that`
        : `${node} has exchanged messages with this node, but knows it with other data: one of the two has started from an older copy of its data`,
    );
  }
  if (ended.includes(incarnation))
    throw rolledBack(`${node} is back with data that it has replaced since: these are older data, or a copy of them`);
  const mayReplace = isLater(incarnation, channel.incarnation);
  if (!mayReplace && beginningOf(channel.incarnation) !== undefined)
    throw otherData(node, incarnation, "this node", channel.incarnation);
  const hasTalked = hello.received > 0 || hello.acknowledged > 0;
  if (knowsUs && hasTalked)
    throw rolledBack(
      `${node} has exchanged messages with this node, which knows nothing of it: this node's data are older than that`,
    );
  if (channel.incarnation === "") return "meet";
  if (!knowsUs && knownIncarnation !== "" && spoken)
    throw rolledBack(`${node} knows this node only from before they exchanged messages: its data are older than that`);
  // The peer has exchanged messages with another incarnation of this node, so the peer is not new.
  if (!mayReplace && hasTalked) throw otherData(node, incarnation, "this node", channel.incarnation);
  return "begin anew";
}

/**
 * The error for a node `who` that runs as `incarnation`, which is not known to be later than the one that `peer` has
 * met.
 */
function otherData(who: string, incarnation: string, peer: string, known: string): MaceKenError {
  const format = (each: string): string => {
    const ms = beginningOf(each);
    return ms === undefined ? each : `${each} from ${new Date(ms).toISOString()}`;
  };
  const verdict =
    beginningOf(incarnation) === undefined
      ? "it cannot be known which are the right ones"
      : "an old directory was started again";
  return new MaceKenError(
    "MK_PEER_ROLLED_BACK",
    `${who} has other data (data id ${format(incarnation)}) than ${peer} has met (${format(known)}): ${verdict}`,
    {
      remedy: `\`maceken status DIR\` shows the data id of each directory of ${who}: run only the one that was restored last. If that is the one that is refused, run \`maceken peers forget\` on ${peer}.`,
    },
  );
}

/** Throws when a number went back: one of the two nodes runs on older data than the other has seen of it. */
function checkNumbers(hello: Hello, channel: Channel): void {
  if (hello.consumed > channel.released || hello.received > channel.sent) {
    throw rolledBack(
      `${hello.node} has received messages up to ${hello.received}, but this node has sent only ${channel.released}: this node's data are older than what it told its peer`,
    );
  }
  if (hello.acknowledged > channel.consumed) {
    throw rolledBack(
      `${hello.node} was told that its messages up to ${hello.acknowledged} were consumed, but this node has consumed only ${channel.consumed}: this node's data are older than what it told its peer`,
    );
  }
  if (hello.consumed < channel.acknowledged) {
    throw rolledBack(
      `${hello.node} acknowledged message ${channel.acknowledged}, and now has consumed only ${hello.consumed}: its data are older than what it told this node`,
    );
  }
  if (hello.released < channel.received) {
    throw rolledBack(
      `${hello.node} has sent ${hello.released} messages by its own count, but ${channel.received} were received: its data are older than what it told this node`,
    );
  }
}

function rolledBack(message: string): MaceKenError {
  return new MaceKenError("MK_PEER_ROLLED_BACK", message);
}

/**
 * Decides which of two connections between the same nodes stays, because both may dial at the same time. Of connections
 * dialled by different sides, the one dialled by the side with the smaller key stays (the smaller name, if there are no
 * keys), so both sides decide alike. Of two dialled by the same side the newer stays, because the older is dead or
 * dying.
 */
export function newerWins(self: string, peer: string, olderDialledHere: boolean, newerDialledHere: boolean): boolean {
  if (olderDialledHere === newerDialledHere) return true;
  return newerDialledHere === self < peer;
}
