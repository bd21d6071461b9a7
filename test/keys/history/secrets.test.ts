/**
 * Goal: a history shows no secret, wherever the program has put it, and nothing harmless is hidden. Method: a node in
 * this process gets the same secret in many ways, and its histories are searched for that text.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LoginRow, Logins } from "#maceken/better-auth/better-auth.js";
import { app, direct, effect, type KindOptions, ref, Rejection, Service } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { HistoryRules } from "#maceken/turn/history/history-rules.js";
import { isHidden } from "#maceken/turn/history/history-secrets.js";
import { BoundedCopy, type Hides, mayHaveHidden, searchValue } from "#maceken/turn/history/history-values.js";
import { historyOutlineOf } from "#maceken/turn/state/code-outline.js";
import fc from "../../lib/fast-check.ts";
import { Folder } from "../../lib/harness.ts";
import { started } from "../../lib/started-node.ts";
import { until } from "../../lib/until.ts";
import { lineOf } from "./shop.ts";

const secret = "s3cr3t-value";
const effects = {
  refresh: effect(async (_, _user: string, _accessToken: string) => 200),
  plain: async ([_user, _apiKey]: [string, string]) => 200,
  post: effect(async (_, _body: unknown) => 200),
  fetchToken: effect(async (_) => secret),
  get: effect(async (_, url: string): Promise<void> => Promise.reject(new Error(`${url} gave 401`)), {
    retryDelayMs: "1 h",
  }),
  quote: effect(async (_, _about: unknown, text: string): Promise<void> => Promise.reject(new Error(`${text}?`)), {
    retryDelayMs: "1 h",
  }),
  leaky: effect(
    async (_, apiKey: string): Promise<void> => {
      throw new Error(`the key ${apiKey} is wrong`);
    },
    { retryDelayMs: "1 h" },
  ),
};

class Vault extends Service {
  static readonly messages = { keep: true } as const;
  keep(_user: string, _password: string) {}
}

const names =
  "save signUp rest counted relay later job renew connect fail refuse fromField inResult remember countTokens pay failLater register go unrecorded rotate copied copiedResult".split(
    " ",
  );

class Account extends Service<typeof effects> {
  static readonly messages = {
    ...Object.fromEntries(names.map((name) => [name, { creates: true }])),
    copiedToField: { creates: true, failure: "hold" } as const,
  };
  value: unknown;
  email = "";
  apiKey = "";
  box: { inner: object[] } = { inner: [] };
  fieldName = "";
  gate: { resolve(): void } | undefined;
  readonly sessions = new Map<string, string>();

  constructor(_id: string) {
    super();
  }
  save(value: unknown) {
    this.value = value;
  }
  signUp(email: string, password = "") {
    this.email = email;
    this.value = password;
    this.sessions.set(password, email);
    return { echo: password };
  }
  rest(_email: string, ..._tokens: string[]) {}
  counted(_email: string, _password: string) {
    // biome-ignore lint/complexity/noArguments: such a method has no list of parameters for the start's check
    return arguments.length;
  }
  async relay(text: string) {
    direct(Account, "other").signUp("bob", text);
    await ref(Account, "other").signUp("bob", text);
    await ref<Vault>("shop/vault").keep("bob", text);
  }
  async later(input: { password: string }) {
    await this.turn.sleep(1);
    await this.turn.outside("post", { text: `it is ${input.password}` });
  }
  /** In these three, no variable has the secret under a hidden name after the wait. */
  async copied(password: string) {
    const text = `it is ${password}`;
    password = "";
    await this.turn.sleep(1);
    await Promise.all([this.turn.outside("post", "first"), this.turn.sleep(1)]);
    await this.turn.outside("post", text + password);
  }
  async copiedResult() {
    const text = `it is ${await this.turn.outside("fetchToken")}`;
    await this.turn.outside("post", "first");
    await this.turn.outside("post", text);
  }
  async copiedToField(password: string) {
    this.value = `it is ${password}`;
    password = "";
    await this.turn.sleep(1);
    await this.turn.outside("post", this.value + password);
  }
  job(password: string) {
    this.turn.schedule(this.#check, 1, password);
  }
  async #check(password: string) {
    await this.turn.sleep(1);
    await this.turn.outside("post", password);
    this.email = "checked";
  }
  async renew() {
    await this.turn.outside("refresh", "ann", secret);
    await this.turn.outside("plain", "ann", secret);
  }
  connect(apiKey: string) {
    this.apiKey = apiKey;
  }
  async fromField() {
    await this.turn.outside("post", [this.apiKey]);
  }
  async inResult() {
    await this.turn.outside("post", await this.turn.outside("fetchToken"));
  }
  async fail() {
    await this.turn.outside("leaky", secret);
  }
  async failLater(credentials: { user: string; code: number }) {
    await this.turn.sleep(1);
    await this.turn.outside("get", `https://${credentials.user}:${credentials.code}@crm.example`);
  }
  refuse(password: string) {
    throw new Rejection(`${password} is too weak`, { code: "WEAK" });
  }
  async remember(text: string) {
    await this.turn.sleep(1);
    this.sessions.set(text, "ann");
  }
  go() {
    this.gate!.resolve();
  }
  /** The variable gets its secret while the call waits, and no field has it when the call goes on. */
  async unrecorded(fieldName: string) {
    const { box } = this;
    this.fieldName = fieldName;
    await this.turn.outside("post", "first");
    const gate = this.turn.event();
    this.gate = gate;
    await gate;
    await this.turn.outside("post", `it is ${Object.values(box.inner[0]!)}`);
  }
  rotate() {
    this.box.inner.push({ [this.fieldName]: secret });
    this.box = { inner: [] };
  }
  countTokens(inputTokens: number) {
    this.value = { inputTokens };
  }
  pay(_card: unknown, _note: string) {}
  async register(about: unknown, input: string | { login: { password: string } }, password: string, padding: number) {
    const text = typeof input === "string" ? password : input.login.password;
    await this.turn.outside("post", [text, "x"]);
    await this.turn.outside("post", ["x".repeat(padding), text]);
    await this.turn.outside("quote", about, text);
  }
}

const shopWith = (options: object = {}) => {
  const history = { keep: "30 d", ...options } as KindOptions["history"];
  return app({ version: 1, parts: false })
    .service("vault", () => new Vault())
    .keyed("accounts/:id", Account, { history })
    .outside(effects);
};

async function open(options: object = {}, data?: string) {
  const run = await started<any>(shopWith(options), { name: "shop", ...(data && { data }) });
  const read = (id: string, more = {}): Promise<any> =>
    run.command({ command: "history", key: `accounts/${id}`, ...more });
  const text = async (id: string, more = {}): Promise<string> => (await read(id, more)).entries.map(lineOf).join("\n");
  return { node: run.node, read, text, account: (id: string): any => (run.node.client("accounts") as any)(id) };
}

const { account, read, text } = await open();

test("the usual names of credentials are hidden in any case, and similar names are not", async () => {
  const hidden =
    "Authorization Proxy-Authorization cookie Set-Cookie apiKey x-api-key API_KEY privateKey private_key accessKey passphrase passwd credentials sessionId pin newPin otp cvv jwt auth";
  const shown = "author key keyboard idempotencyKey shipping pinned passenger session";
  for (const name of [...hidden.split(" "), ...shown.split(" ")]) {
    const forms = [{ [name]: secret }, new Map([[name, secret]]), [[name, secret]]];
    for (const [at, form] of forms.entries()) {
      await account(`${name}${at}`).save({ headers: form });
      assert.equal(
        (await text(`${name}${at}`)).includes(secret),
        shown.split(" ").includes(name),
        `${name}, form ${at}`,
      );
    }
  }
});

test("the names of parameters count, and their values stay hidden where the call passes them on", async () => {
  await account("1").signUp("ann@example.org", secret);
  assert.deepEqual((await text("1")).split("\n"), [
    'message signUp ["ann@example.org","[hidden]"]',
    'answer signUp {"echo":"[hidden]"}',
    'change value "[hidden]"',
    'change email "ann@example.org"',
    'change sessions.[hidden] "ann@example.org"',
  ]);
  await account("1").rest("ann", "first", secret);
  await account("1").counted("ann", secret);
  await account("1").relay(secret);
  await account("1").later({ password: secret });
  await account("1").renew();
  await account("1").connect(secret);
  await account("1").fromField();
  await account("2").inResult();
  await account("3").job(secret);
  await until("the job has ended", async () => (await text("3")).includes("checked"));
  for (const id of ["1", "2", "3", "other"]) assert.doesNotMatch(await text(id), /s3cr3t|first/);
  assert.match(await text("1"), /effect post \[{"text":"it is \[hidden\]"}\]/);
  assert.match(await text("1"), /effect plain \["ann","\[hidden\]"\]/);
});

test("a secret stays hidden in later turns, when only a variable with a harmless name quotes it", async () => {
  await account("copy").copied(secret);
  await account("result").copiedResult();
  for (const id of ["copy", "result"]) assert.match(await text(id), /effect post \["it is \[hidden\]"\]/);
});

test("a call that stores its arguments masks their secrets in each of its turns", async () => {
  await account("field").copiedToField(secret);
  assert.match(await text("field"), /effect post \["it is \[hidden\]"\]/);
});

test("an error does not quote a secret, and a Rejection has its code", async () => {
  await account("5").save(1);
  await assert.rejects(account("5").refuse(secret));
  const last = (await read("5")).entries.at(-1);
  assert.deepEqual([last.error, last.code], ["[hidden] is too weak", "WEAK"]);
  account("6")
    .fail()
    .catch(() => {});
  await until("the effect has failed", async () => (await text("6")).includes("failure"));
  const { entries, waiting } = await read("6");
  for (const each of [entries.at(-1), waiting[0]]) assert.match(each.error, /the key \[hidden\] is wrong/);
});

test("the parts of a hidden object stay hidden, also in the error of an effect that got them under another name", async () => {
  account("7")
    .failLater({ user: secret, code: 4000111122223333 })
    .catch(() => {});
  await until("the effect has failed", async () => (await text("7")).includes("failure"));
  const history = await read("7");
  assert.doesNotMatch(JSON.stringify(history), /s3cr3t|40001111/);
  assert.match(history.waiting[0].error, /https:..\[hidden\]:\[hidden\]@crm.example gave 401/);
});

test("a secret stays hidden however long the other arguments are, also where a cut leaves only its beginning", async () => {
  const rows = (count: number, row: (at: number) => unknown) => Array.from({ length: count }, (_, at) => row(at));
  const abouts = [
    "x".repeat(2_000),
    rows(5_000, (at) => `line ${at}`),
    rows(50, () => rows(500, (at) => ({ at }))),
    rows(300, (at) => ({ token: `token-number-${at}` })),
  ];
  for (const [at, about] of abouts.entries())
    for (const args of [
      ["", secret],
      [{ login: { password: secret } }, ""],
    ]) {
      const id = `long-${at}-${typeof args[0]}`;
      account(id)
        .register(about, ...args, 1_003)
        .catch(() => {});
      await until("the effect has failed", async () => (await text(id)).includes("failure"));
      assert.doesNotMatch(JSON.stringify(await read(id)), /s3c/, id);
      assert.match(await text(id), /xxx","\[hidden\]"/, id);
    }
});

test("a long key with many steps does not stall a path with wildcards", { timeout: 30_000 }, async () => {
  const shop = await open({ hide: ["hosts.*.*.number", "*.number"] });
  await shop.account("1").save({ hosts: new Map() });
  await shop.account("1").save({ hosts: new Map([["1.".repeat(400), { number: secret, other: 1 }]]) });
  assert.doesNotMatch(await shop.text("1"), /s3cr3t/);
});

test("`hide` takes paths, and `show` takes harmless names", async () => {
  const card = { number: 4000111122223333, holder: "Ann" };
  const rows: [hide: string, value: unknown][] = [
    ["card.number", { card }],
    ["CARD.Number", { card }],
    ["value.card.number", { card }],
    ["cards.0.number", { cards: [{}, card] }],
    ["cards.number", { cards: [card] }],
    ["cards[0].number", { cards: [card] }],
    ["wallet.*.number", { wallet: new Map([["ann@example.org", card]]) }],
  ];
  for (const [hide, value] of rows) {
    const shop = await open({ hide: [hide] });
    await shop.account("1").save({ ...(value as object), number: 17 });
    assert.doesNotMatch(await shop.text("1"), /4000/, hide);
    assert.match(await shop.text("1"), /"holder":"Ann".*"number":17/, hide);
    await shop.node.stop();
  }
  const shop = await open({ hide: ["card.number", "pay.note"], show: ["inputTokens", "countTokens", "note"] });
  await shop.account("1").pay(card, "private");
  await shop.account("1").countTokens(7);
  assert.deepEqual((await shop.text("1")).split("\n"), [
    ...['message pay [{"number":"[hidden]","holder":"Ann"},"[hidden]"]', "answer pay"],
    ...["message countTokens [7]", "answer countTokens", 'change value {"inputTokens":7}'],
  ]);
  assert.throws(() => shopWith({ show: "inputTokens" }), { code: "MK_SERVICE_INVALID" });
});

test("a later `hide` applies to older entries, also in a stopped node, and `show` brings nothing back", async () => {
  const folder = new Folder();
  const data = `${folder.path}/shop`;
  const before = await open({ show: ["password"] }, data);
  await before.account("1").save({ iban: "XX001111", card: { number: "XX002222" }, inputTokens: 7 });
  await before.account("1").remember("XX003333");
  await before.account("1").signUp("ann", "XX004444");
  assert.equal(new Set((await before.text("1")).match(/XX\d+/g)).size, 4);
  await before.node.stop();
  const after = await open({ hide: ["iban", "card.number", "remember"], show: ["inputTokens"] }, data);
  assert.doesNotMatch(await after.text("1"), /XX|"inputTokens":7/);
  assert.match(await after.text("1"), /change sessions "\[hidden\]".*change email "ann"/s);
  await after.node.stop();
  const { stdout } = await folder.run("history", "shop", "accounts/1");
  assert.match(stdout, /signUp\("ann", "\[hidden\]"\)/);
  assert.doesNotMatch(stdout, /XX/);
});

for (const [between, fieldName] of [
  ["nothing", "apiKey"],
  ["sleep", "apiKey"],
  ["a restart", "apiKey"],
  ["a longer `hide`", "iban"],
] as const)
  test(`a variable that gets a secret from no recorded source is masked, with ${between} before its call goes on`, async () => {
    const data = `${new Folder().path}/shop`;
    let run = await open({}, data);
    run
      .account("1")
      .unrecorded(fieldName)
      .catch(() => {});
    await until("the call waits", async () => (await run.text("1")).includes("wait event"));
    await run.account("1").rotate();
    if (between === "sleep") {
      const { view } = nodeInternals(run.node).kernel;
      Object.assign(view.options, { sleepsNow: () => true });
      await run.account("2").save(1);
      await until("the key sleeps", () => !view.state.keyed!.has("accounts.--1"));
    } else if (between !== "nothing") {
      await run.node.stop();
      run = await open({ hide: ["iban"] }, data);
    }
    await run.account("1").go();
    await until("the call has gone on", async () => (await run.text("1")).includes("it is"));
    assert.match(await run.text("1"), /effect post \["it is \[hidden\]"\]/);
    await run.node.stop();
  });

test("the walk that spares a copy overlooks no hidden member", async () => {
  const hides: Hides = (name, path) => name === "pin" || path.endsWith(".a.0.b");
  const name = fc.constantFrom("a", "b", "c", "pin");
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      fc.oneof(name, fc.integer(), fc.constant("x".repeat(600))),
      fc.array(tie("value"), { maxLength: 3 }),
      fc.dictionary(name, tie("value"), { maxKeys: 2, noNullPrototype: true }),
      fc.array(fc.tuple(tie("value"), tie("value")), { maxLength: 2 }).map((pairs) => new Map(pairs)),
      fc.array(tie("value"), { maxLength: 2 }).map((items) => new Set(items)),
    ),
  }));
  let spared = 0;
  await fc.assert(
    fc.property(fc.array(value, { maxLength: 3 }), fc.option(fc.array(name), { nil: undefined }), (args, names) => {
      if (mayHaveHidden(args, hides, "m", names)) return;
      spared++;
      assert.deepEqual(new BoundedCopy(args, hides, "m", names).hidden, []);
      assert.deepEqual(searchValue(args, hides, "m", names).hidden, []);
    }),
    { numRuns: 3_000 },
  );
  assert.ok(spared > 300, `${spared}`);
});

test("a secret is not stored in a history", async () => {
  const folder = new Folder();
  const data = `${folder.path}/shop`;
  const before = await open({}, data);
  await before.account("1").signUp("ann", secret);
  await before.account("1").later({ password: secret });
  await before.account("1").renew();
  await before.node.stop();
  const after = await open({ show: ["password", "accessToken", "apiKey"] }, data);
  assert.doesNotMatch(await after.text("1"), /s3cr3t/);
});

test("calls to the login's services are hidden", () => {
  class Accounts extends Logins {}
  const withLogin: any = app({ version: 1 })
    .keyed("logins/:realm", Accounts)
    .keyed("logins/:realm/rows/:id", LoginRow)
    .keyed("accounts/:id", Account, { history: "1 d" });
  const rules = new HistoryRules(withLogin.kinds, historyOutlineOf({ services: new Map() } as never, withLogin));
  const callees = ["logins.--main", "logins.--main.--rows.--1", "stock"];
  assert.deepEqual(
    callees.map((name) => isHidden(rules.step("accounts.--1", "write", `shop/${name}`, "shop"))),
    [true, true, false],
  );
});
