/** Readings as Markdown: tables, and the list of the rows in which another system is ahead. */
import type { Reading } from "../lib/readings.ts";
import { roughly } from "../lib/report.ts";

export interface Row {
  readonly title: string;
  /** By the heading of the column. */
  readonly cells: Readonly<Record<string, Reading | undefined>>;
}

export const notMeasured = "These figures have not been measured for this version.";

/** Rows and columns without a figure are left out. */
export function tableOf(rows: readonly Row[]): string {
  const columnsOf = ({ cells }: Row): string[] => Object.keys(cells).filter((column) => cells[column] !== undefined);
  const columns = [...new Set(rows.flatMap(columnsOf))];
  if (columns.length === 0) return notMeasured;
  const measured = rows.filter((row) => columnsOf(row).length > 0);
  const lines = [
    ["", ...columns],
    ["---", ...columns.map(() => "--:")],
    ...measured.map(({ title, cells }) => [title, ...columns.map((column) => cellOf(cells[column]))]),
  ];
  return lines.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

export function figureOf({ value, unit }: Reading): string {
  return `${value === 0 ? 0 : roughly(value)} ${unit}`.trim();
}

function cellOf(reading: Reading | undefined): string {
  if (reading === undefined) return "";
  const { range } = reading;
  return range === undefined ? figureOf(reading) : `${figureOf(reading)} (${range.map(roughly).join("–")})`;
}

/** A figure without a unit is a rate, where more is better. All others are costs. */
export function whereOthersLead(rows: readonly Row[]): string[] {
  return rows.flatMap(({ title, cells: { MaceKen: own, ...others } }) => {
    const leads = Object.entries(others).flatMap(([system, theirs]) => {
      if (own === undefined || theirs === undefined) return [];
      const factor = own.unit === "" ? theirs.value / own.value : own.value / theirs.value;
      if (factor <= 1) return [];
      const lead = factor < 1.05 ? "by less than 5 %" : `by a factor of ${roughly(factor)}`;
      return `${system} ${lead}${overlap(own, theirs) ? " (within the spread)" : ""}`;
    });
    return leads.length === 0 ? [] : `- ${title}: ${leads.join(", ")}`;
  });
}

function overlap({ range: first }: Reading, { range: second }: Reading): boolean {
  return first !== undefined && second !== undefined && first[0] <= second[1] && second[0] <= first[1];
}
