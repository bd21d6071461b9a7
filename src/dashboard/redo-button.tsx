/** The button that redoes a call. It first shows the old and the new arguments of a dry run, and then redoes only those steps. */
import { useRef, useState } from "preact/hooks";
import type { CancelAnswer } from "../node/operators/cancel-commands.ts";
import type { RedoChoice, RedoReport } from "../node/operators/redo-command.ts";
import { formatRedoneStep } from "../observe/format/phrase.ts";
import { announce } from "./announce.ts";
import { AnsweredError, askNode } from "./ask.ts";
import { Answers, Button, ErrorMessage, openPopup, Popup } from "./components.tsx";
import { shownWithKeys } from "./format.ts";
import { useAction } from "./use-answer.ts";

function refusal(reason: string): Error {
  return new AnsweredError({ code: "MK_USAGE", message: `The call cannot be redone: ${shownWithKeys(reason)}.` });
}

export function RedoButton({ id, about, done }: { id: number | string; about: string; done(): Promise<void> }) {
  const popup = useRef<HTMLDialogElement>(null);
  const [plan, setPlan] = useState<RedoReport>();
  const { isBusy, error, run } = useAction();
  const ask = async (choice: RedoChoice): Promise<void> => {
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
        isDisabled={isBusy}
        isIrreversible
        onClick={() => run(() => ask({ ids: [id], dryRun: true }))}
      >
        Redo…
      </Button>
      <Popup
        dialogRef={popup}
        title={`Redo ${about}?`}
        text={shownWithKeys(plan?.steps.flatMap(formatRedoneStep).join("; ") ?? "")}
      >
        <Answers
          label={force ? "Redo, although it may have run" : "Redo"}
          confirm={() => run(() => ask({ ...plan!.again, force }))}
        />
      </Popup>
      <ErrorMessage error={error} />
    </>
  );
}
