/**
 * The link to a peer's dashboard. Its address depends on the operator's forwarded ports and proxies, so no node
 * knows it. An operator types it once for each peer, and the browser keeps it.
 */
import { useRef, useState } from "preact/hooks";
import { dashboardAddress } from "../node/operators/find-client.ts";
import { announce } from "./announce.ts";
import { Button, fieldOf, openPopup, Popup } from "./components.tsx";
import { shown } from "./format.ts";

const wrong = "This is not the address of a page.";

function keyOf(peer: string): string {
  return `maceken dashboard of ${peer}`;
}

/** Empty if none was typed. */
export function addressOfPeer(peer: string): string {
  return dashboardAddress(localStorage.getItem(keyOf(peer)) ?? "") ?? "";
}

export function keepAddressOfPeer(peer: string, address: string): void {
  localStorage.setItem(keyOf(peer), address);
}

export function PeerDashboard({ peer }: { readonly peer: string }) {
  const [address, setAddress] = useState(() => addressOfPeer(peer));
  const [isWrong, setWrong] = useState(false);
  const popup = useRef<HTMLDialogElement>(null);
  const keep = (event: SubmitEvent): void => {
    const text = fieldOf(event, "address");
    const typed = text === "" ? "" : dashboardAddress(text);
    setWrong(typed === undefined);
    if (typed === undefined) return announce(wrong);
    popup.current!.hidePopover();
    keepAddressOfPeer(peer, typed);
    setAddress(typed);
    announce(typed === "" ? `The dashboard of ${peer} has no address` : `The dashboard of ${peer} has a link now`);
  };
  const name = shown(peer);
  return (
    <>
      {address !== "" && (
        <a class="other" href={`${address}/`}>
          Dashboard of {name}
        </a>
      )}
      <Button about={`Address of the dashboard of ${name}`} onClick={() => openPopup(popup)}>
        {address === "" ? "Dashboard…" : "Change…"}
      </Button>
      <Popup dialogRef={popup} title={`Dashboard of ${name}`}>
        <form class="answers" onSubmit={keep}>
          <label>
            Its address, such as localhost:9091{" "}
            <input name="address" defaultValue={address} inputMode="url" autocomplete="off" spellcheck={false} />
          </label>
          {isWrong && <span class="error">{wrong}</span>}
          <button type="submit">Keep it in this browser</button>
        </form>
      </Popup>
    </>
  );
}
