/**
 * Loads what a node needs for HTTP (node-http.ts) when it is needed first, and connects it with the kernel. A program that
 * never uses HTTP does not pay for it at each start.
 */
import { enterEmptyContext } from "../../base/async-context.ts";
import { MaceKenError } from "../../base/error.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { DriverFigures } from "../../observe/state/metrics.ts";
import type { ProgramMetric } from "../../observe/state/program-metrics.ts";
import { rareNotes } from "../../observe/format/rare-notes.ts";
import type { AppDefinition } from "../../service/app.ts";
import { openApiOptionsOf } from "../../service/http-options.ts";
import type { Dashboard, DashboardOptions } from "../operators/dashboard.ts";
import { isDev } from "../http/admin-access.ts";
import { KnownMessages } from "../http/known-messages.ts";
import { LoadHistory } from "../watching/load-history.ts";
import { filesAreGone, loadedSoon } from "./loaded-soon.ts";
import type { NodeHttp, NodeHttpOptions } from "../server/node-http.ts";

export interface LazyHttpOptions
  extends Omit<
    NodeHttpOptions,
    "name" | "metrics" | "ask" | "kindOf" | "missing" | "isKnown" | "document" | "http" | "app"
  > {
  readonly app: AppDefinition;
  readonly kernel: KernelView;
  figures(): DriverFigures;
  /** Called with the first question of the dashboard. Errors: MK_HELD_BACK while the node starts. */
  dashboard?(): Omit<DashboardOptions, "kernel" | "figures" | "history" | "refuses">;
  /** The URL of the database with the node's log, if it is in one. */
  readonly log?: string | undefined;
}

export class LazyHttp {
  /** Undefined as long as nothing has needed HTTP. */
  loaded: Promise<NodeHttp> | undefined;
  readonly #options: LazyHttpOptions;
  readonly #history: LoadHistory | undefined;
  #dashboard: Dashboard | undefined;
  /** The metrics and dashboard answers of this process alone. In a node with parts, that is the share of one part. */
  #own: Pick<NodeHttpOptions, "metrics" | "ask"> | undefined;
  #isClosed = false;

  constructor(options: LazyHttpOptions) {
    this.#options = options;
    this.#history = options.dashboard && new LoadHistory(options.kernel, options.figures);
  }

  load(): Promise<NodeHttp> {
    return (this.loaded ??= enterEmptyContext(() => this.#load()));
  }

  /** Errors: MK_HELD_BACK if its files are gone. */
  async ownMetrics(): Promise<string> {
    await this.load().catch((cause: unknown) => Promise.reject(filesAreGone(cause)));
    return this.#own!.metrics();
  }

  /** Errors: those of the dashboard's questions. */
  async ownAnswer(question: unknown): Promise<string> {
    await this.load().catch((cause: unknown) => Promise.reject(filesAreGone(cause)));
    return this.#own!.ask(question);
  }

  async #load(): Promise<NodeHttp> {
    const { app, kernel, figures, dashboard, log, ...options } = this.#options;
    const { part } = kernel.options;
    const [{ NodeHttp }, { metricsText }, { programMetrics }, { UnawaitedCalls }, forParts] = await Promise.all([
      import("../server/node-http.ts"),
      import("../../observe/state/metrics.ts"),
      import("../../observe/state/program-metrics.ts"),
      import("../operators/unawaited-calls.ts"),
      part && import("../operators/whole-node.ts"),
    ]);
    const note = rareNotes(options.onNote ?? (() => {}));
    const loadDashboard =
      dashboard &&
      loadedSoon(
        () => import("../operators/dashboard.ts"),
        () => !this.#isClosed,
      );
    const program = (): ProgramMetric[] => (!kernel.hasState ? [] : programMetrics(app, kernel, note, options.onNote));
    const answers = { ok: 0, refused: 0, unavailable: 0, failed: 0 };
    const unawaitedCalls = (): number | undefined => UnawaitedCalls.of(kernel).count();
    const own = {
      metrics: () =>
        metricsText(kernel, { ...figures(), answers, unawaitedCalls, live: http.liveFigures, program: program() }),
      ask: async (question: unknown): Promise<string> => {
        if (loadDashboard === undefined) throw new MaceKenError("MK_HTTP_NOT_FOUND", "this node has no dashboard");
        return (this.#dashboard ?? (await this.#openDashboard(loadDashboard))).answer(question);
      },
    };
    this.#own = own;
    const control = async (request: unknown): Promise<unknown> => dashboard!().control(request);
    const whole = forParts && new forParts.WholeNode({ part: part!, log, control, ownMetrics: own.metrics });
    const messages = new KnownMessages(kernel);
    const routes = app.httpOptions?.fetch && (await import("../clients/own-routes.ts"));
    if (routes !== undefined && part !== undefined && part.index > 0 && app.factories.size > 0) {
      const { classesOfApp } = await import("../openapi/service-classes.ts");
      messages.learn(() => classesOfApp(app, part.node));
    }
    const http: NodeHttp = new NodeHttp({
      ...options,
      ...(openApiOptionsOf(app.httpOptions) && (await this.#withDocument(messages))),
      runRoute: routes?.routeRunner(app, options),
      answers,
      name: part?.node ?? kernel.options.name,
      http: app.httpOptions,
      app,
      kindOf: (route) => messages.kindOf(route),
      isKnown: (route) => messages.entryOf(route) !== undefined,
      missing: (route) => messages.whyMissing(route),
      metrics: own.metrics,
      metricsOfParts: whole && (() => whole.metrics()),
      loadLive: () => import("../live/live-requests.ts").catch((cause: unknown) => Promise.reject(filesAreGone(cause))),
      ask: (question) => (whole === undefined ? own.ask(question) : whole.answer(question)),
    });
    return http;
  }

  async #withDocument(messages: KnownMessages): Promise<Pick<NodeHttpOptions, "document" | "submit">> {
    const { kernel, submit, onNote = () => {} } = this.#options;
    const served = new (await import("../openapi/served-document.ts")).ServedDocument(kernel, onNote);
    return {
      document: (server) => enterEmptyContext(() => served.text(server)),
      submit: (request, answered) =>
        submit(request, (outcome) => {
          answered(outcome);
          if (outcome.ok) served.check(request, messages.entryOf(request), outcome.value);
        }),
    };
  }

  /** Errors: those of the option `dashboard`, MK_HELD_BACK if its files are gone. */
  async #openDashboard(load: () => Promise<typeof import("../operators/dashboard.ts")>): Promise<Dashboard> {
    const { kernel, figures, notReady, dashboard, access } = this.#options;
    const dashboards = isDev(access) ? access.dashboards : undefined;
    const history = () => this.#history!.points();
    const options = { ...dashboard!(), kernel, figures, history, refuses: notReady, dashboards };
    const { Dashboard } = await load();
    return (this.#dashboard ??= new Dashboard(options));
  }

  async close(graceMs: number): Promise<void> {
    this.#isClosed = true;
    this.#history?.stop();
    await (await this.loaded)?.close(graceMs);
    await this.#dashboard?.stop();
  }
}
