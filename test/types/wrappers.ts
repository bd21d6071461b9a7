/**
 * Code that wraps public functions or passes them on, and callbacks with parameters of their own. Compiled by contract.test.ts, and never run.
 */
import { app, client, effect, Service, sharedNode, startNode } from "maceken";
import type { AppOptions, ClientOptions, Duration, EffectContext, Messages, NodeOptions, Turn } from "maceken";
import { browserClient } from "maceken/browser";
import { check } from "maceken/check";
import { type PostgresClient, type PostgresPool, transaction } from "maceken/postgres";
import { simulate, world } from "maceken/sim";

export class Till extends Service {
  static readonly messages: Messages<Till> = { sell: true };
  cents = 0;
  sell(item: string): number {
    return item.length;
  }
}

const shop = app({ version: 1 }).service("till", () => new Till());
const settings = { app: shop, name: "shop", data: "data" };
const send = async (_context: EffectContext, to: string): Promise<string> => to;
declare function logged<Args extends unknown[], Result>(run: (...args: Args) => Result): (...args: Args) => Result;

/** The declarations of these can be emitted. */
export const wrapped = {
  app: logged(app),
  startNode: logged(startNode),
  sharedNode: logged(sharedNode),
  client: logged(client),
  browserClient: logged(browserClient),
  effect: logged(effect),
  transaction: logged(transaction),
  http: logged(shop.http),
};

export async function keptTypes(pool: PostgresPool<PostgresClient>, context: EffectContext): Promise<number[]> {
  const node = await Promise.resolve(settings).then(startNode);
  // @ts-expect-error the services keep their types
  void node.client("till").sell(1);
  return [
    await node.client("till").sell("tea"),
    await (await wrapped.startNode(settings)).client("till").sell("tea"),
    await [settings].map(sharedNode)[0]!.client("till").sell("tea"),
    await wrapped.client<Till>("http://localhost/till").sell("tea"),
    await wrapped.browserClient<typeof shop>("/api").till.sell("tea"),
    (await wrapped.effect(send, { perKey: { key: (to) => to, concurrency: 1 } })(["ann"], context)).length,
    await wrapped.transaction(pool, async (_client, count: number) => count)([1], context),
  ];
}

export const fairApp: typeof app = ({ fair = true, ...others }) => app({ ...others, fair });
export const patientNode: typeof startNode = (given) =>
  startNode({ ...given, log: given.log?.trim(), maxTurnMs: 2 * (given.maxTurnMs ?? 1_000) });
export const oneNode: typeof sharedNode = (given) => sharedNode({ ...given, parts: given.parts ?? 1 });
export const signed: typeof client = (url, given = {}) => client(url, { ...given, headers: given.headers ?? {} });
export const page: typeof browserClient = (url, given) =>
  browserClient(url, { ...given, paths: given?.paths?.map((path) => path.trim()) });
export const marked: typeof effect = (run, given) => effect(run, { ...given, markStarts: given?.markStarts ?? true });
export const unlimited: typeof effect = (run, { rate: _, ...others } = {}) => effect(run, others);
export const limited: typeof transaction = (pool, work, given) => transaction(pool, work, { rate: given?.rate });
export const close: typeof check = (checked, { closely = true } = {}) => check(checked, { closely });
export const short: typeof simulate = (run, given) => simulate(run, { maxTurnsInARow: given?.maxTurnsInARow ?? 9 });
export const waiting: typeof world = ({ nodes, mayWaitForever }) => world({ nodes, mayWaitForever });

/** Replacements with the parameter types of earlier releases. */
export const replacements: [typeof app, typeof startNode, typeof client, Turn<{}>["sleep"]] = [
  (given: AppOptions) => app(given),
  <S>(given: NodeOptions<S>) => startNode(given),
  <T>(url: string, given?: ClientOptions) => client<T>(url, given),
  async (_delay: Duration) => {},
];

/** Replacements that are not generic. */
export const plainStart: typeof startNode = async (...args: Parameters<typeof startNode>) => startNode(...args);
export const plainShared: typeof sharedNode = (given: Parameters<typeof sharedNode>[0]) => sharedNode(given);
export const shopStart: typeof startNode = () => startNode(settings);
export const tillStart: typeof startNode = (given: NodeOptions<{ till: Till }>) => startNode(given);
export const tillShared: typeof sharedNode = (given: NodeOptions<{ till: Till }>) => sharedNode(given);
export const plainTransaction: typeof transaction = (...args: Parameters<typeof transaction>) => transaction(...args);
export const textTransaction: typeof transaction = (
  pool: PostgresPool<PostgresClient>,
  work: (client: PostgresClient, text: string) => Promise<string>,
) => transaction(pool, work);
export const fakeTransaction: typeof transaction = () => async () => "booked";
export const loggedClient: typeof client = logged(client);
export const tillClient: typeof client = (url: string) => client<Till>(url);
export const shopPage: typeof browserClient = (url: string) => browserClient<typeof shop>(url);
export const fakeEffect: typeof effect = () => () => "sent";

/** The program's own settings also pass through wrappers, generic code and calls with type arguments. */
export function ownSettings<Own extends typeof settings & { log: boolean; paths: number }>(own: Own): void {
  void [startNode(own), wrapped.startNode(own), startNode<{ till: Till }>(own)];
  browserClient<typeof shop>("/api", own);
  // @ts-expect-error an option that is written in the call is still checked
  void wrapped.startNode({ ...settings, log: true });
  // @ts-expect-error so are the names of options
  client<Till>("http://localhost/till", { header: {} });
}

type TillOptions = NonNullable<Parameters<typeof client<Till>>[1]>;
export interface LabelledOptions extends TillOptions {
  readonly label: string;
}

shop.metrics({
  euros: ({ till }, unit = 100) => till.cents / unit,
  labelled: ({ till }, label = "all", round = Math.round) => ({ [label.trim()]: round(till.cents) }),
  annotated: ({ till }, { unit }: { unit: number } = { unit: 100 }) => till.cents / unit,
  counted: (_, counts) => counts.keys("carts"),
  destructured: (_, { rows }) => rows("carts.open"),
  withFallback: (_, counts = { keys: () => 0, rows: () => 0 }) => counts.keys("carts"),
  wrapped: logged(({ till }) => till.cents),
  forwarded: (...args) => args[1].keys(),
  // @ts-expect-error the counts keep their members
  misspelt: (_, counts) => counts.key(),
});

const fromHeader = (request: Request, name = "x-user"): string | undefined => request.headers.get(name) ?? undefined;
shop.http({ authenticate: fromHeader });
shop.http({ authenticate: (request, name: string = "x-user") => fromHeader(request, name) });
shop.http({ authenticate: logged((_, asked) => asked.message) });
// @ts-expect-error a required second parameter gets the message
shop.http({ authenticate: (_, name: string) => name });
