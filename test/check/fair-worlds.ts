/** Worlds with mistakes that show only if owners overtake each other, and with the orders that hold even then. */
import { always, call, type Property, world, type WorldView } from "#maceken/check/check.js";
import { app, effect, type Messages, ref, Service } from "#maceken/index.js";

const effects = { mail: effect(async () => {}) };

export class Team extends Service<typeof effects> {
  static readonly messages: Messages<Team> = { run: true, note: true };
  readonly name: string;
  readonly log: string[] = [];

  constructor(name: string) {
    super();
    this.name = name;
  }

  run(steps: readonly Step[]) {
    for (const step of steps) {
      if ("asks" in step) void ref(Team, step.asks).run(step.to);
      else if ("tells" in step) void ref(Team, step.tells).note(step.text);
      else if ("after" in step) this.turn.schedule(this.ring, step.after, step.text);
      else if ("every" in step) this.turn.every(this.idle, step.every);
      else for (let count = 0; count < step.mails; count++) void this.turn.outside("mail");
    }
  }

  note(text: string) {
    this.log.push(text);
  }

  private ring(text: string) {
    this.note(text);
  }

  private idle() {}
}

export type Step =
  | { readonly asks: string; readonly to: readonly Step[] }
  | { readonly tells: string; readonly text: string }
  | { readonly after: number; readonly text: string }
  | { readonly every: number }
  | { readonly mails: number };

export const logOf = (view: WorldView, team: string): string =>
  view.service<Team>("office/teams", team)?.log.join("") ?? "";

export const office = () => app({ version: 1 }).keyed("teams/:team", Team).outside(effects);

/** A client lets the team `a` take these steps. */
export function teamWorld(steps: readonly Step[], ...properties: Property[]) {
  const clients = { ann: [call<typeof Team>("office/teams")("a").run(steps)] };
  return world({
    nodes: { office: office() },
    clients,
    effects: { mail: () => [{ ok: true, value: undefined }] },
    properties,
  });
}

/** `x` notes something before `y` does. */
export const inOrder = always("x is first", (view) => logOf(view, "y") === "" || logOf(view, "x") !== "");

/** Each of these is right only if all messages, or all timers, have one order. */
export const mistakes = {
  messages: () =>
    teamWorld(
      [
        { asks: "b", to: [{ tells: "y", text: "2" }] },
        { tells: "w", text: "0" },
        { tells: "w", text: "0" },
        { tells: "w", text: "0" },
        { tells: "x", text: "1" },
      ],
      inOrder,
    ),
  timers: () =>
    teamWorld(
      [
        { asks: "x", to: [{ after: 100, text: "1" }] },
        { asks: "y", to: [{ after: 101, text: "2" }] },
      ],
      inOrder,
    ),
};

const tell = (team: string, texts: string): Step[] => [...texts].map((text) => ({ tells: team, text }));

/** Each of these holds in every order that round robin allows. */
export const promises = {
  "one owner's messages": () =>
    teamWorld([{ asks: "b", to: tell("w", "00") }, ...tell("x", "1"), ...tell("y", "2")], inOrder),
  "the messages to one service": () =>
    teamWorld(
      [{ asks: "b", to: tell("x", "34") }, ...tell("w", "00"), ...tell("x", "12")],
      always("x keeps the order", (view) => "1234".startsWith(logOf(view, "x"))),
    ),
  "one owner's timers": () =>
    teamWorld(
      [
        { asks: "b", to: [{ after: 150, text: "0" }] },
        { after: 200, text: "3" },
        { after: 100, text: "1" },
        { after: 100, text: "2" },
      ],
      always("a keeps the order", (view) => "123".startsWith(logOf(view, "a"))),
    ),
};
