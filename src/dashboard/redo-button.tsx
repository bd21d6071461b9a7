/** The button that redoes a call. It first shows the old and the new arguments of a dry run, and then redoes only those steps. */
import { useRef, useState } from "preact/hooks";
import type { CancelAnswer } from "../node/operators/cancel-commands.ts";
import type { RedoChoice, RedoReport } from "../node/operators/redo-command.ts";
import { formatRedoneStep } from "../observe/format/phrase.ts";
import { announce } from "./announce.ts";
import { AnsweredError, askNode } from "./ask.ts";
import { Button, ErrorMessage, openPopup, Popup } from "./components.tsx";
import { shown, shownWithKeys } from "./format.ts";

function refusal(reason: string): Error {
  return new AnsweredError({ code: "MK_USAGE", message: `The call cannot be redone: ${shownWithKeys(reason)}.` });
}

export function RedoButton({
  id,
  about,
  done,
}: {
  readonly id: number | string;
  readonly about: string;
  done(): Promise<void>;
}) {
  const popup = useRef<HTMLDialogElement>(null);
  const [plan, setPlan] = useState<RedoReport>();
  const [error, setError] = useState<Error>();
  const ask = async (choice: RedoChoice): Promise<void> => {
    popup.current!.hidePopover();
    setError(undefined);
    const [report] = (await askNode<CancelAnswer<RedoReport | false>>({ command: "calls redo", ...choice })).results;
    if (!report) throw refusal("it has ended or gone on");
    if (report.result === "refused") throw refusal(report.reason!);
    if (report.result === "busy") return ask(choice);
    setPlan(report);
    if (report.result === "possible") return openPopup(popup);
    announce(`Call ${shownWithKeys(String(id))} is redone`);
    await done();
  };
  const force = plan?.steps.some(({ mayHaveRun }) => mayHaveRun) || undefined;
  return (
    <>
      <Button
        about={`Redo ${about}`}
        isIrreversible
        onClick={() => void ask({ ids: [id], dryRun: true }).catch(setError)}
      >
        Redo…
      </Button>
      <Popup
        dialogRef={popup}
        title={`Redo ${about}?`}
        text={shown(plan?.steps.flatMap(formatRedoneStep).join("; ") ?? "")}
      >
        <p class="answers">
          <Button onClick={() => popup.current!.hidePopover()}>Leave it</Button>
          <Button isIrreversible onClick={() => void ask({ ...plan!.again, force }).catch(setError)}>
            {force ? "Redo, although it may have run" : "Redo"}
          </Button>
        </p>
      </Popup>
      <ErrorMessage error={error} />
    </>
  );
}
