/**
 * `this.turn.log`: writes notes (log messages), which appear when the turn is over, also if it has failed. It can be
 * kept and stored like `this.turn`.
 */
import { attempt, nameAndMessageOf } from "../../base/error.ts";
import { formatGiven } from "../../base/visible-text.ts";
import { describeAs } from "../../codec/value-path.ts";
import { registerClass } from "../../heap/classes/class-registry.ts";
import { ownCopy } from "../../heap/own-copy.ts";
import { currentTurn, type TurnLogger } from "../../service/turn-context.ts";
import type { TurnOutputs } from "../contract/turn-outputs.ts";

type Level = keyof TurnLogger;

interface NotingTurn {
  readonly outputs: TurnOutputs;
  knownName(service: object): string | undefined;
}

/** The limit for the values that are copied for one note. Nobody reads more in a line of a log. */
const maxNotedValues = 1_000;
/** The limit for the text of a value that is logged in place of a message. */
const maxValueLength = 16_000;

export class ServiceLogger implements TurnLogger {
  readonly service: object;
  /** These are fields and not methods, because programs take them from the logger, or spread it. */
  readonly info = writerOf(this, "info");
  readonly warn = writerOf(this, "warn");
  readonly error = writerOf(this, "error");

  constructor(service: object) {
    this.service = service;
  }
}

function volatileWriter(level: Level): (this: object) => unknown {
  return function (this: object) {
    return writerOf(this as ServiceLogger, level);
  };
}

registerClass(ServiceLogger, "maceken#ServiceLogger", {
  literalVolatiles: true,
  volatiles: { info: volatileWriter("info"), warn: volatileWriter("warn"), error: volatileWriter("error") },
});
describeAs(ServiceLogger, "this.turn.log");

/** Outside of turns, the function writes nothing. */
function writerOf(logger: ServiceLogger, level: Level): TurnLogger[Level] {
  return (message, fields) => {
    const turn = currentTurn() as NotingTurn | undefined;
    const service = turn?.knownName(logger.service);
    turn?.outputs.addNote({
      level,
      ...(service === undefined ? {} : { service }),
      message: messageText(message),
      fields: fields && copyOfFields(fields),
    });
  };
}

/** A program may log anything, such as a caught error or a field of a request, but the readers of notes rely on a string. */
function messageText(message: unknown): string {
  if (typeof message === "string") return message;
  return message instanceof Error ? nameAndMessageOf(message) : formatGiven(message, maxValueLength);
}

/** Copies the fields, because the note is written after the turn, when the program may have changed them. */
function copyOfFields(fields: object): object {
  return attempt(() => ownCopy(fields, maxNotedValues)) ?? fields;
}
