/** What a kernel keeps of peers that have said one thing and are silent since, their connections closed for that. */
import { defaultLimits } from "#maceken/kernel/contract/kernel-options.js";
import { HubNode, usedBytes } from "../../test/lib/hub.ts";
import { obey } from "../lib/obey.ts";

obey({
  keptBytes(peers: number): number {
    const node = new HubNode(peers);
    const before = usedBytes();
    for (let peer = 0; peer < peers; peer++) {
      node.connect(peer, 1);
      node.say(peer, 1);
    }
    node.pass(2 * defaultLimits.idleConnectionMs, 10);
    if (node.closed < peers) throw new Error(`only ${node.closed} connections were closed`);
    return (usedBytes() - before) / peers;
  },
});
