/** The node's peers, those in trouble first, with their current message rates. */
import { useEffect, useRef, useState } from "preact/hooks";
import type { PeersFound } from "../node/operators/dashboard-data.ts";
import type { PeerReport } from "../observe/state/peers.ts";
import { announce, useKeptFocus } from "./announce.ts";
import { viewed } from "./ask.ts";
import { ActionButton, Button, Table, ErrorMessage } from "./components.tsx";
import { PeerDashboard } from "./peer-dashboard.tsx";
import { useAnswer } from "./use-answer.ts";
import { bytesText, counted, figure, shown, timeText } from "./format.ts";

interface Seen {
  readonly atMs: number;
  readonly peers: ReadonlyMap<string, PeerReport>;
}

export function PeersView() {
  const [text, setText] = useState("");
  const [skip, setSkip] = useState(0);
  const { answer, error, again } = useAnswer<PeersFound>({ command: "peers find", text, skip }, 3_000);
  const rates = useRates(answer);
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
      <ErrorMessage error={error} />
      {answer?.count === 0 && <p>{text === "" ? none : "No peer has this in its name."}</p>}
      {answer !== undefined && answer.count > 0 && (
        <>
          <Table name="Peers" heads={["Peer", "State", " Sent per second", " Received per second", " Wait for it", ""]}>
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
                <td class="number">{rates.get(peer.name)?.[0] ?? ""}</td>
                <td class="number">{rates.get(peer.name)?.[1] ?? ""}</td>
                <td class="number">
                  {peer.outboxMessages.toLocaleString("en")}
                  {peer.outboxMessages > 0 && <div class="soft">{bytesText(peer.outboxBytes)}</div>}
                </td>
                <td class="actions">
                  {!answer.ownParts.includes(peer.name) && <PeerDashboard peer={peer.name} />}
                  {(!answer.ownParts.includes(peer.name) || peer.state === "refused") && (
                    <ActionButton
                      done={again}
                      action={{
                        label: "Forget",
                        about: peer.name,
                        command: { command: "peers forget", peer: peer.name },
                        result: `${peer.name} is forgotten`,
                        warning: `Only if it never comes back, or comes back with older data. Calls that wait for it fail, and ${counted(peer.outboxMessages, "message")} that may not have reached it become dead letters.`,
                      }}
                    />
                  )}
                </td>
              </tr>
            ))}
          </Table>
          <p class="pages">
            <span aria-live="polite">
              {skip + 1} to {skip + answer.peers.length} of {answer.count.toLocaleString("en")}
            </span>
            <Button isDisabled={skip === 0} onClick={() => setSkip(Math.max(0, skip - 50))}>
              Previous
            </Button>
            <Button
              isDisabled={skip + answer.peers.length >= answer.count}
              onClick={() => setSkip(skip + answer.peers.length)}
            >
              Next
            </Button>
          </p>
        </>
      )}
    </>
  );
}

/** Messages per second, sent and received, since the previous answer. */
function useRates(answer: PeersFound | undefined): ReadonlyMap<string, readonly [string, string]> {
  const seen = useRef<Seen>(undefined);
  const rates = useRef<ReadonlyMap<string, readonly [string, string]>>(new Map());
  const from = useRef<PeersFound>(undefined);
  if (answer === undefined || answer === from.current) return rates.current;
  from.current = answer;
  const atMs = Date.now();
  const before = seen.current;
  rates.current = new Map(
    answer.peers.flatMap((peer) => {
      const old = before?.peers.get(peer.name);
      if (old === undefined) return [];
      const rate = (what: "sent" | "received"): string =>
        figure(Math.max(0, ((peer[what] - old[what]) * 1_000) / Math.max(1, atMs - before!.atMs)));
      return [[peer.name, [rate("sent"), rate("received")]] as const];
    }),
  );
  seen.current = { atMs, peers: new Map(answer.peers.map((peer) => [peer.name, peer])) };
  return rates.current;
}
