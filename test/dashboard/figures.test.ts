/** Goal: the dashboard computes and writes its figures rightly. Method: its functions that need no browser. page.test.ts has the page. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Histogram } from "#maceken/base/histogram.js";
import { bytesText, shown, spanText } from "../../src/dashboard/format.ts";
import { added, countOf, p99, withSample } from "../../src/dashboard/samples.ts";

type Overview = Parameters<typeof withSample>[1];
const sampleAt = (second: number, uptimeMs = second * 1_000) => ({ atMs: second * 1_000, uptimeMs }) as Overview;

test("rates use the samples of the last ten seconds, and none from before a restart", () => {
  const samples = Array.from({ length: 50 }, (_, second) => sampleAt(second)).reduce(withSample, []);
  assert.deepEqual([samples[0]!.atMs, samples.length], [39_000, 11]);
  assert.deepEqual(withSample(samples, sampleAt(49)), samples);
  assert.deepEqual(withSample(samples, sampleAt(50, 200)), [sampleAt(50, 200)]);
});

test("the percentile and the mean are those of the turns between two samples", () => {
  const histogram = new Histogram();
  const sample = () => ({ name: "place", counts: [...histogram.counts], sum: histogram.sum });
  for (let turn = 0; turn < 10; turn++) histogram.add(4_000);
  const first = sample();
  for (const ms of [...Array.from({ length: 199 }, () => 2), 402]) histogram.add(ms);
  const between = added(first, sample());
  assert.equal(p99(between), 0.005);
  assert.equal((between.sum / countOf(between)).toFixed(6), "0.004000");
});

test("sizes and times get a unit, and a user's text cannot hide or reverse the text beside it", () => {
  assert.deepEqual([1_023, 1_536, 5 * 2 ** 40].map(bytesText), ["1023 B", "1.5 KiB", "5,120 GiB"]);
  assert.deepEqual([-3, 999, 59_999, 7_200_000].map(spanText), ["0 ms", "999 ms", "59 s", "2 h"]);
  assert.equal(shown("é\u202e\n"), "é\\u202e\\u000a");
});
