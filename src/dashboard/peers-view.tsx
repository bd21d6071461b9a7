/** The node's peers, those in trouble first, with their current message rates. */
import { useEffect, useRef, useState } from "preact/hooks";
import type { PeersFound } from "../node/operators/dashboard-data.ts";
import type { PeerReport } from "../observe/state/peers.ts";
import { announce, useKeptFocus } from "./announce.ts";
import { viewed } from "./ask.ts";
import { ActionButton, Pager, Status, Table } from "./components.tsx";
import { PeerDashboard } from "./peer-dashboard.tsx";
import { useAnswer } from "./use-answer.ts";
import { bytesText, counted, figure, shown, timeText } from "./format.ts";

export function PeersView() {
  const [text, setText] = useState("");
  const [skip, setSkip] = useState(0);
  const asked = useAnswer<PeersFound>({ command: "peers find", text: text.trim(), skip }, { everyMs: 3_000 });
  const { answer, again } = asked;
  const { count = 0, peers = [] } = answer ?? {};
  const rateOf = useRates(answer);
  const none =
    (viewed.part ?? 0) > 0
      ? "This part reaches all other parts. Other nodes are peers of part 0."
      : "This node has no peers.";
  useKeptFocus();
  useEffect(() => {
    if (text !== "" && answer !== undefined) announce(counted(answer.count, "peer"));
  }, [text, answer?.count]);
  return (
    <>
      <h2>Peers</h2>
      <label class="find">
        Find{" "}
        <input
          type="search"
          value={text}
          onInput={({ currentTarget }) => {
            setText(currentTarget.value);
            setSkip(0);
          }}
        />
      </label>
      <Status asked={asked} />
      {answer !== undefined && (
        <Table
          name="Peers"
          heads={["Peer", "State", " Sent per second", " Received per second", " Wait for it", ""]}
          none={text === "" ? none : "No peer has this in its name."}
        >
          {answer.peers.map((peer) => (
            <tr key={peer.name}>
              <th scope="row">
                <span>{shown(peer.name)}</span>
              </th>
              <td>
                <span class={`state ${peer.state}`}>{peer.state}</span>
                {peer.since !== undefined && <> since {timeText(peer.since)}</>}
                {peer.reason !== undefined && <div class="soft">{shown(peer.reason)}</div>}
                {peer.state === "unreachable" && (
                  <div class="soft">Start it again, or check its address. Its messages are kept until then.</div>
                )}
              </td>
              <td class="number">{rateOf(peer, "sent")}</td>
              <td class="number">{rateOf(peer, "received")}</td>
              <td class="number">
                {peer.outboxMessages.toLocaleString("en")}
                {peer.outboxMessages > 0 && <div class="soft">{bytesText(peer.outboxBytes)}</div>}
              </td>
              <td class="actions">
                {!answer.ownParts.includes(peer.name) && <PeerDashboard peer={peer.name} />}
                {(!answer.ownParts.includes(peer.name) || peer.state === "refused") && (
                  <ActionButton
                    done={again}
                    label="Forget"
                    about={peer.name}
                    command={{ command: "peers forget", peer: peer.name }}
                    result={`${peer.name} is forgotten`}
                    warning={`Only if it never comes back, or comes back with older data. Calls that wait for it fail, and ${counted(peer.outboxMessages, "message")} that may not have reached it become dead letters.`}
                  />
                )}
              </td>
            </tr>
          ))}
        </Table>
      )}
      {(skip > 0 || count > peers.length) && (
        <Pager
          isEmpty={answer?.peers.length === 0}
          steps={{
            Previous: skip > 0 && (() => setSkip(Math.max(0, skip - 50))),
            Next: skip + peers.length < count && (() => setSkip(skip + peers.length)),
          }}
        >
          <span aria-live="polite">
            {answer && `${skip + 1} to ${skip + peers.length} of ${count.toLocaleString("en")}`}
          </span>
        </Pager>
      )}
    </>
  );
}

/** Messages per second, sent and received, since the previous answer. */
function useRates(answer: PeersFound | undefined): (peer: PeerReport, what: "sent" | "received") => string {
  const seen = useRef<{ readonly atMs: number; readonly answer: PeersFound | undefined }[]>([]);
  if (seen.current[0]?.answer !== answer) seen.current = [{ atMs: Date.now(), answer }, ...seen.current.slice(0, 1)];
  const [now, before] = seen.current;
  return (peer, what) => {
    const old = before?.answer?.peers.find(({ name }) => name === peer.name);
    return old ? figure(Math.max(0, ((peer[what] - old[what]) * 1_000) / Math.max(1, now!.atMs - before!.atMs))) : "";
  };
}
