/**
 * Goal: the alerts and the dashboard in docs/monitoring ask for metrics that nodes have, in Prometheus' language, and each alert
 * fires when it should. Method: promtool, on a node's page of metrics and on histories that are made up. Recorded ones are in alerts.long.test.ts.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { metricsPage, partsPage, standbyPage } from "../../scripts/reference/metrics-page.ts";
import { codeBlocks, readDocument } from "../lib/markdown.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { promtool, skip } from "./promtool.ts";

const folder = fileURLToPath(new URL("../../docs/monitoring/", import.meta.url));
const scratch = scratchDirectory("monitoring");

interface Dashboard {
  readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[];
}

test("what they ask for exists, and is asked correctly", { skip }, () => {
  const metrics = metricsPage();
  promtool(["check", "metrics"], metrics);
  const alerts = readFileSync(join(folder, "alerts.yml"), "utf8");
  const { panels } = JSON.parse(readFileSync(join(folder, "grafana.json"), "utf8")) as Dashboard;
  const examples = codeBlocks(readDocument("docs/reference/metrics.md")).map(({ text }) => text.trim());
  const queries = [...panels.flatMap(({ targets }) => targets.map(({ expr }) => expr)), ...examples];
  assert.ok(queries.length >= 15);
  const asked = new Set(`${alerts}${queries.join("\n")}`.match(/\bmaceken_\w+/g));
  const known = new Set(`${metrics}${standbyPage()}${partsPage()}`.match(/^maceken_\w+/gm));
  assert.deepEqual(
    [...asked].filter((name) => !known.has(name)),
    [],
  );
  // Grafana fills in what begins with $.
  const rules = queries.map((query, i) => ({
    record: `query:${i}`,
    expr: query.replaceAll("$__rate_interval", "1m").replaceAll("$node", ".*"),
  }));
  const asRules = join(scratch, "queries.yml");
  writeFileSync(asRules, JSON.stringify({ groups: [{ name: "dashboard", rules }] }));
  promtool(["check", "rules", asRules, join(folder, "alerts.yml")]);
});

test("each alert fires when it should, and none for a healthy node", { skip }, () => {
  const ill = [
    ['up{job="maceken",instance="a"}', "0x60", "MaceKenNodeDown"],
    ['maceken_held_back{instance="a"}', "1x60", "MaceKenRequestsRefused"],
    ['maceken_turn_executed{instance="a"}', "5000x60", "MaceKenSlowDisk"],
    // One of its two processes is gone.
    ['maceken_info{instance="a",name="n"}', "1x30 _x30", "MaceKenStandbyMissing"],
    ['maceken_part_standbys{instance="a",name="p",part="3"}', "1x30 0x30", "MaceKenPartStandbyMissing"],
    ['maceken_part_up{instance="a",name="p",part="3"}', "1x30 0x30", "MaceKenPartDown"],
    ['maceken_parts_missing{instance="a",name="p",part="0",cause="hung"}', "0x47 1 0x12", "MaceKenPartHangs"],
    ['maceken_parts_missing{instance="a",name="p",part="0",cause="unreachable"}', "0x49 1x10", "MaceKenPartsCutOff"],
    ['maceken_versions_mixed{instance="a",name="p",part="0"}', "0x49 1x10", "MaceKenVersionsMixed"],
    ['maceken_archive_behind_seconds{instance="a"}', "0+60x60", "MaceKenArchiveBehind"],
    ['maceken_archive_failing{instance="a"}', "1x60", "MaceKenArchiveFails"],
    ['maceken_archive_damaged{instance="a"}', "1x60", "MaceKenArchiveDamaged"],
    ['maceken_sorted_damaged_files{instance="a"}', "1x60", "MaceKenSortedFileDamaged"],
    ['maceken_archive_uncleaned{instance="a"}', "1x240", "MaceKenArchiveGrows"],
    ['maceken_info{instance="e",name="gone"}', "1x35", "MaceKenNobodyHasNode"],
    ['maceken_standby_age_seconds{instance="d"}', "0x20 0+60x40", "MaceKenStandbyBehind"],
    ['maceken_http_answers_total{instance="a",outcome="failed"}', "0+1x60", "MaceKenRequestsFail"],
    ['maceken_http_answers_total{instance="a",outcome="unavailable"}', "0+9x60", "MaceKenRequestsUnavailable"],
    ['maceken_failures_total{instance="a"}', "0+9x60", "MaceKenHandlersFail"],
    ['maceken_effect_tries_total{instance="a",effect="e",outcome="failed"}', "0+1x60", "MaceKenEffectsFail"],
    ['maceken_effect_tries_total{instance="a",effect="e",outcome="retried"}', "0+4x60", "MaceKenEffectsWait"],
    ['maceken_backlog_oldest_seconds{instance="a",queue="effect:e"}', "0+60x60", "MaceKenBacklogOld"],
    ['maceken_log_sync_seconds_sum{instance="a"}', "0+60x60", "MaceKenSlowCommits"],
    ['maceken_keys_stuck{instance="a",reason="shared"}', "9x60", "MaceKenKeysCannotSleep"],
    ['maceken_sorted_failures_total{instance="a",work="read"}', "0+1x60", "MaceKenSortedFilesFail"],
    ['maceken_sorted_failures_total{instance="a",work="merge"}', "0+1x60", "MaceKenMergesFail"],
    ['maceken_dead_letters{instance="a"}', "0x30 2x30", "MaceKenDeadLetters"],
    ['maceken_refused_calls{instance="a"}', "0x30 2x30", "MaceKenCallsRefused"],
    ['maceken_refused_messages_total{instance="a"}', "0x30 1+1x30", "MaceKenRefusesMessages"],
    ['maceken_dropped_messages_total{instance="a"}', "0x30 1+1x30", "MaceKenMessagesDropped"],
    ['maceken_peer_connected{instance="a",peer="b"}', "0x60", "MaceKenPeerAway"],
    ['maceken_outbox_bytes{instance="a",peer="b"}', "100000000+1000000x60", "MaceKenOutboxGrows"],
    ['maceken_untracked_writes_total{instance="a"}', "1x60", "MaceKenUntrackedWrites"],
    ['maceken_turn_seconds_bucket{instance="a",handler="h",le="0.1"}', "0x60", "MaceKenSlowHandler"],
  ] as const;
  const series = ill.map(([name, values]): { series: string; values: string } => ({ series: name, values }));
  series.push(
    { series: 'maceken_memory_short{instance="a"}', values: "1x60" },
    { series: 'maceken_info{instance="b",name="n"}', values: "1x60" },
    { series: 'maceken_info{instance="c",name="s"}', values: "1x60" },
    { series: 'maceken_info{instance="d",name="s"}', values: "1x60" },
    { series: 'maceken_turns_total{instance="a"}', values: "0+90x60" },
    { series: 'maceken_effect_tries_total{instance="a",effect="e",outcome="ok"}', values: "0x60" },
    { series: 'maceken_log_sync_seconds_count{instance="a"}', values: "0+30x60" },
    { series: 'maceken_turn_durable{instance="a"}', values: "0x60" },
    { series: 'maceken_turn_seconds_bucket{instance="a",handler="h",le="0.5"}', values: "0+10x60" },
    { series: 'maceken_turn_seconds_bucket{instance="a",handler="h",le="+Inf"}', values: "0+10x60" },
  );
  const firing = ill.map(([, , alert]) => ({
    expr: `count(ALERTS{alertname="${alert}",alertstate="firing"})`,
    value: 1,
  }));
  const well = [
    ['maceken_keys_stuck{instance="a",reason="effect"}', "9x60"],
    ['maceken_memory_short{instance="a"}', "0x60"],
    ['up{job="maceken",instance="a"}', "1x60"],
    ['maceken_held_back{instance="a"}', "0x60"],
    ['maceken_turn_executed{instance="a"}', "0+100000x60"],
    ['maceken_turn_durable{instance="a"}', "0+100000x60"],
    // A node alone, which was deployed twice, and one with a standby that takes over and is replaced.
    ['maceken_info{instance="a",name="n"}', "1x60"],
    ['maceken_info{instance="new",name="n"}', "_x9 1x3 _x16 1x3 _x20"],
    ['maceken_info{instance="b",name="m"}', "1x60"],
    ['maceken_info{instance="c",name="m"}', "1x20 _x5 1x34"],
    ['maceken_standby_age_seconds{instance="b"}', "0.2x20"],
    ['maceken_standby_age_seconds{instance="c"}', "_x26 0.2x34"],
    ['maceken_archive_behind_seconds{instance="a"}', "10x60"],
    // A part that moves to another machine.
    ['maceken_info{instance="a",name="p.3",part="3"}', "1x20"],
    ['maceken_info{instance="b",name="p.3",part="3"}', "_x21 1x40"],
    ['maceken_part_standbys{instance="a",name="p",part="3"}', "1x20"],
    ['maceken_part_standbys{instance="b",name="p",part="3"}', "_x21 0 1x40"],
    ['maceken_part_up{instance="a",name="p",part="3"}', "1x20 0 1x39"],
    ['maceken_part_up{instance="b",name="p",part="3"}', "1x20 0 1x39"],
    ['maceken_parts_missing{instance="a",name="p",part="0",cause="starting"}', "0x20 1 0x39"],
    ['maceken_parts_missing{instance="a",name="p",part="0",cause="hung"}', "0x60"],
    ['maceken_versions_mixed{instance="a",name="p",part="0"}', "0x60"],
    // A standby of that part does not answer for it.
    ['maceken_part_up{instance="c",name="p",part="3"}', "0x60"],
    // A failover of the database, which is over after a minute.
    ['maceken_http_answers_total{instance="a",outcome="ok"}', "0+100x60"],
    ['maceken_http_answers_total{instance="a",outcome="unavailable"}', "0x20 100x40"],
    ['maceken_effect_tries_total{instance="a",effect="e",outcome="ok"}', "0x60"],
    ['maceken_effect_tries_total{instance="a",effect="e",outcome="retried"}', "0x20 60x40"],
    ['maceken_archive_failing{instance="a"}', "0x20 1x2 0x40"],
    // A backlog that is worked off within a quarter of an hour.
    ['maceken_backlog_oldest_seconds{instance="a",queue="timers"}', "0+60x14 0x45"],
    ['maceken_dead_letters{instance="a"}', "0x60"],
    ['maceken_peer_connected{instance="a",peer="b"}', "1x20 0x3 1x40"],
    ['maceken_outbox_bytes{instance="a",peer="b"}', "200000000-1000000x60"],
    ['maceken_untracked_writes_total{instance="a"}', "0x60"],
    ['maceken_turn_seconds_bucket{instance="a",handler="h",le="0.001"}', "0+10x60"],
    ['maceken_turn_seconds_bucket{instance="a",handler="h",le="+Inf"}', "0+10x60"],
  ].map(([name, values]) => ({ series: name, values }));
  const history = (
    input: unknown,
    expected: readonly { readonly expr: string; readonly value?: number }[],
  ): object => ({
    interval: "1m",
    input_series: input,
    promql_expr_test: expected.map(({ expr, value }) => ({
      expr,
      eval_time: expr.includes("ArchiveGrows") ? "4h" : "50m",
      exp_samples: value === undefined ? [] : [{ labels: "{}", value }],
    })),
  });
  const file = join(scratch, "histories.yml");
  writeFileSync(
    file,
    JSON.stringify({
      rule_files: [join(folder, "alerts.yml")],
      evaluation_interval: "1m",
      tests: [
        history(series, firing),
        history(well, [{ expr: "count(ALERTS)" }, { expr: 'count(count_over_time(ALERTS{alertstate="firing"}[1h]))' }]),
      ],
    }),
  );
  promtool(["test", "rules", file]);
  const names = readFileSync(join(folder, "alerts.yml"), "utf8").match(/(?<=alert: )\w+/g);
  assert.deepEqual(names?.toSorted(), ill.map(([, , alert]) => alert).toSorted(), "each alert is tried");
});
