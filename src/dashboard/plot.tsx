/** A small plot of some lines over the last minutes. Its figures are also given as text, for screen readers. */
import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import type { LoadPoint } from "../node/operators/dashboard-data.ts";
import { spanText, zoneText } from "./format.ts";

/** The CSS variables of the first line and the second. */
const colours = ["--one", "--two"];
const height = 130;
const minSeconds = 60;
/** Each value is the mean of this many seconds before its time. */
const intervalSeconds = 2;

/** The time axis spans at least `minSeconds`, so that its scale does not change with each of the first samples. */
function rangeOf(from: number | null, to: number | null): [number, number] {
  const end = to ?? Date.now() / 1_000;
  return [Math.min(from ?? end, end - minSeconds), end];
}

interface PlotProps {
  readonly title: string;
  readonly points: readonly LoadPoint[];
  readonly lines: Readonly<Record<string, (point: LoadPoint) => number | null>>;
  /** The text for a latest point that has no value. */
  readonly none: string;
  write(value: number): string;
}

export function Plot({ title, points, lines: given, none, write }: PlotProps) {
  const times = points.map(({ atMs }) => atMs / 1_000);
  const lines = Object.entries(given).map(([name, of], i) => ({ name, colour: colours[i]!, values: points.map(of) }));
  const latest = lines.map(({ name, values }) => {
    const value = values.at(-1) ?? null;
    return (value === null ? none : write(value)) + (lines.length > 1 ? ` ${name}` : "");
  });
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  useEffect(() => {
    const element = container.current!;
    const colour = (name: string): string => {
      element.style.color = `var(${name})`;
      return getComputedStyle(element).color;
    };
    const axis = {
      stroke: () => colour("--soft"),
      grid: { stroke: () => colour("--line"), width: 1 },
      ticks: { show: false },
    };
    const made = new uPlot(
      {
        width: element.clientWidth,
        height,
        legend: { show: false },
        cursor: { show: false },
        scales: {
          x: { range: (_, from, to) => rangeOf(from, to) },
          y: { range: (_, __, top) => [0, top > 0 ? top * 1.15 : 1] },
        },
        axes: [
          {
            ...axis,
            size: 24,
            label: `Time in ${zoneText(new Date())}`,
            labelSize: 14,
            labelFont: "12px system-ui, sans-serif",
            space: 70,
            values: (_, at) => at.map((time) => new Date(time * 1_000).toLocaleTimeString("en-GB")),
          },
          { ...axis, size: 58, space: 34, values: (_, at) => at.map(write) },
        ],
        series: [
          {},
          ...lines.map((line) => ({ stroke: () => colour(line.colour), width: 2, points: { show: false } })),
        ],
      },
      [[], ...lines.map(() => [])],
      element,
    );
    plot.current = made;
    const resized = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height }));
    resized.observe(element);
    const dark = matchMedia("(prefers-color-scheme: dark)");
    const redraw = (): void => made.redraw();
    dark.addEventListener("change", redraw);
    return () => {
      resized.disconnect();
      dark.removeEventListener("change", redraw);
      made.destroy();
    };
  }, []);
  useEffect(() => {
    // A value that has no predecessor is drawn over its whole interval, because a single point makes no line.
    const series = lines.map(({ values }) => [null, ...values].map((value, i) => value ?? values[i] ?? null));
    if (times.length > 0) plot.current?.setData([[times[0]! - intervalSeconds, ...times], ...series]);
  }, [points]);
  const course = lines.flatMap(({ name, values }) => {
    const known = values.filter((value) => value !== null);
    return known.length < 2 ? [] : [`${name} from ${write(Math.min(...known))} to ${write(Math.max(...known))}`];
  });
  return (
    <figure class="plot">
      <figcaption>
        {title} <b>{latest.join(", ")}</b>
        {lines.length > 1 &&
          lines.map((line) => (
            <span key={line.name} class="key" aria-hidden="true">
              <i style={{ background: `var(${line.colour})` }} />
              {line.name}
            </span>
          ))}
      </figcaption>
      {course.length > 0 && (
        <p class="unseen">
          In the last {spanText((times.at(-1)! - times[0]!) * 1_000)}: {course.join(", ")}
        </p>
      )}
      <div ref={container} aria-hidden="true" />
    </figure>
  );
}
