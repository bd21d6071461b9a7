/** A small plot of some lines over the last minutes. Its figures are also given as text, for screen readers. */
import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { spanText } from "./format.ts";

export interface Line {
  readonly name: string;
  /** The name of a CSS variable in page.css. */
  readonly colour: string;
  readonly values: readonly (number | null)[];
  /** The mean from the start of the process until the first sample. */
  readonly earlier: number | null;
}

const height = 130;
export const minSeconds = 60;

/** The time axis spans at least `minSeconds`, so that its scale does not change with each of the first samples. */
function rangeOf(from: number | null, to: number | null): [number, number] {
  const end = to ?? Date.now() / 1_000;
  return [Math.min(from ?? end, end - minSeconds), end];
}

export function Plot({
  title,
  now,
  times,
  firstAt,
  startedAt,
  lines,
  write,
}: {
  readonly title: string;
  /** The latest figure, in words. */
  readonly now: string;
  /** In seconds since 1970. */
  readonly times: readonly number[];
  /** When the first sample was taken, and when the process started, in the same unit. */
  readonly firstAt: number;
  readonly startedAt: number;
  readonly lines: readonly Line[];
  write(value: number): string;
}) {
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  useEffect(() => {
    const element = container.current!;
    const colour = (name: string): string => getComputedStyle(element).getPropertyValue(name);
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
            space: 70,
            values: (_, at) => at.map((time) => new Date(time * 1_000).toLocaleTimeString("en-GB")),
          },
          { ...axis, size: 58, space: 34, values: (_, at) => at.map(write) },
        ],
        series: [
          {},
          ...lines.flatMap((line) => {
            const series = { label: line.name, stroke: () => colour(line.colour), points: { show: false } };
            return [
              { ...series, width: 2 },
              { ...series, width: 1, dash: [4, 4] },
            ];
          }),
        ],
      },
      [[], ...lines.flatMap(() => [[], []])],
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
    // The node keeps no history, so the mean since its start fills the time before the first sample.
    const from = Math.min(firstAt, Math.max(startedAt, (times.at(-1) ?? firstAt) - minSeconds));
    const series = lines.flatMap(({ values, earlier }) => [
      // The first value was measured from the first sample on, so its line begins there.
      [null, values[0] ?? null, ...values],
      [earlier, earlier, ...values.map(() => null)],
    ]);
    plot.current?.setData([[from, firstAt, ...times], ...series]);
  }, [times]);
  const course = lines.flatMap(({ name, values }) => {
    const known = values.filter((value) => value !== null);
    return known.length < 2 ? [] : [`${name} from ${write(Math.min(...known))} to ${write(Math.max(...known))}`];
  });
  return (
    <figure class="plot">
      <figcaption>
        {title} <b>{now}</b>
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
