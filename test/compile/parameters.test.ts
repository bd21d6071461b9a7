/**
 * Goal: the parameters of methods and effects can be read from compiled code, with the `?` of TypeScript. Method: this file is compiled like
 * a program, and declares them.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { effect, Service } from "#maceken/index.js";
import { parametersOf, parametersOfEffect } from "#maceken/service/parameters.js";

class Seats extends Service {
  required(_seat: string, _reason: string): void {}
  optional(_seat: string, _reason?: string): void {}
  patterns({ a = 1 }: { a?: number }, [b] = [")"], /* c, */ ..._rest: number[]): unknown {
    return [a, b];
  }
  async waits(_seat: string, _reason?: string, tries = 3): Promise<void> {
    await this.turn.sleep(tries);
  }
}

test("methods have their parameters, also async ones", () => {
  const { required, optional, patterns, waits } = Seats.prototype;
  assert.deepEqual([required, optional, patterns, waits].map(parametersOf), [
    ["seat", "reason"],
    ["seat", "reason?"],
    ["", "?", "..."],
    ["seat", "reason?", "tries?"],
  ]);
  assert.equal(optional.length, 2, "the function is as it was");
});

class Effects {
  static readonly all = {
    made: effect(async ({ signal }, to: string, cents?: number) => [signal, to, cents]),
    plain: async ([to, cents]: [string, number?]) => [to, cents],
    labelled: async ([to, cents]: readonly [to: string, cents?: number]) => [to, cents],
    whole: async (args: [string]) => args,
  };
}

test("effects have those that take the arguments", () => {
  const optional = ["to", "cents?"];
  assert.deepEqual(Object.values(Effects.all).map(parametersOfEffect), [optional, optional, optional, ["..."]]);
});

test("names of a minifier do not count, and a function that hides its parameters takes any", () => {
  const parametersIn = (text: string): unknown => parametersOf(new Function(`return ${text}`)());
  assert.deepEqual(parametersIn("(e,t=1)=>e"), ["", "?"]);
  assert.deepEqual(parametersIn("async e=>f(e,1)"), [""]);
  assert.deepEqual(parametersIn("function(e){f(e)}"), [""]);
  assert.deepEqual(parametersIn("function (ms) { f(ms); }"), ["ms"]);
  assert.deepEqual(parametersIn("(ms) => f(ms)"), ["ms"]);
  assert.deepEqual(parametersOfEffect(new Function("return async([e],t)=>f(e)")()), [""]);
  assert.deepEqual(parametersIn("function (a) { return arguments[1]; }"), ["..."]);
  assert.deepEqual(parametersIn("((a) => a).bind(null)"), ["..."]);
});
