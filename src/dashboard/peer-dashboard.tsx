/**
 * The link to a peer's dashboard. Its address depends on the operator's forwarded ports and proxies, so no node
 * knows it. An operator types it once for each peer, and the browser keeps it.
 */
import { useRef, useState } from "preact/hooks";
import { announce } from "./announce.ts";
import { Button, openPopup, Popup } from "./components.tsx";
import { shown } from "./format.ts";

const wrong = "This is not the address of a page.";

function keyOf(peer: string): string {
  return `maceken dashboard of ${peer}`;
}

/** Empty if none was typed. */
export function addressOfPeer(peer: string): string {
  return localStorage.getItem(keyOf(peer)) ?? "";
}

export function keepAddressOfPeer(peer: string, address: string): void {
  localStorage.setItem(keyOf(peer), address);
}

/** Returns `text` as an http or https URL, so that a link cannot run a script; undefined if it is not a valid URL. */
function pageAddress(text: string): string | undefined {
  const address = /^https?:\/\//i.test(text) ? text : `http://${text}`;
  return URL.canParse(address) ? new URL(address).href : undefined;
}

export function PeerDashboard({ peer }: { readonly peer: string }) {
  const [address, setAddress] = useState(() => addressOfPeer(peer));
  const [isWrong, setWrong] = useState(false);
  const popup = useRef<HTMLDialogElement>(null);
  const keep = (event: SubmitEvent): void => {
    event.preventDefault();
    const text = String(new FormData(event.currentTarget as HTMLFormElement).get("address")).trim();
    const typed = text === "" ? "" : pageAddress(text);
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
        <a class="other" href={address}>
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
