// A small line chart. The legend and the description contain its values as text.
import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { useTheme } from "../ui";
import type { Point } from "./metrics";

export interface Series {
  label: string;
  field: Exclude<keyof Point, "atMs">;
}

interface Props {
  title: string;
  /** The first series is solid and the second is dashed. Must not change. */
  series: Series[];
  format: (value: number) => string;
  points: Point[];
}

const HEIGHT = 132;
const MIN_SPAN_MS = 60_000;

const formatClock = (ms: number) => new Date(ms).toLocaleTimeString([], { hourCycle: "h23" });

function timeRange({ data: [times] }: uPlot): uPlot.Range.MinMax {
  const last = times[times.length - 1] ?? Date.now();
  return [Math.min(times[0] ?? last, last - MIN_SPAN_MS), last];
}

function plotOptions(element: HTMLElement, { series, format }: Props): uPlot.Options {
  const style = getComputedStyle(element);
  const token = (name: string) => style.getPropertyValue(name).trim();
  const axis = { stroke: token("--muted"), font: `11px ${token("--font")}`, ticks: { show: false } };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    ms: 1,
    padding: [8, 4, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: { range: timeRange },
      y: { range: (_, __, highest) => [0, Math.max(1, 1.15 * highest)] },
    },
    axes: [
      { ...axis, size: 24, space: 90, grid: { show: false }, values: (_, times) => times.map(formatClock) },
      {
        ...axis,
        size: 54,
        space: 22,
        grid: { stroke: token("--line"), width: 1 },
        values: (_, values) => values.map(format),
      },
    ],
    series: [
      {},
      ...series.map((_, index): uPlot.Series => {
        const stroke = token(`--series-${index + 1}`);
        return {
          stroke,
          width: 1.5,
          dash: index === 0 ? [] : [5, 4],
          points: { show: false, size: 4, fill: stroke, filter: isolatedPoints },
        };
      }),
    ],
  };
}

/** A value between two gaps has no line, so it needs a dot. */
function isolatedPoints(plot: uPlot, seriesIndex: number): number[] {
  const present = Array.from(plot.data[seriesIndex] ?? [], (value) => typeof value === "number");
  return [...present.keys()].filter((index) => present[index] && !present[index - 1] && !present[index + 1]);
}

function describe({ title, series, format, points }: Props): string {
  const ranges = series.map(({ label, field }) => {
    const values = points.flatMap((point) => point[field] ?? []);
    if (values.length === 0) return `${label}: no data.`;
    return `${label}: between ${format(Math.min(...values))} and ${format(Math.max(...values))}.`;
  });
  return `${title} in the last hour. ${ranges.join(" ")}`;
}

export function Chart(props: Props) {
  const { title, series, format, points } = props;
  const container = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<uPlot>();
  const [hoveredIndex, setHoveredIndex] = useState<number>();
  const theme = useTheme();

  useEffect(() => {
    const element = container.current;
    if (!element) return;
    const hooks = { setCursor: [({ cursor }: uPlot) => setHoveredIndex(cursor.idx ?? undefined)] };
    const created = new uPlot({ ...plotOptions(element, props), hooks }, [[]], element);
    const resize = () => created.setSize({ width: element.clientWidth, height: HEIGHT });
    const observer = new ResizeObserver(resize);
    observer.observe(element);
    setPlot(created);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [theme]);

  useEffect(() => {
    const columns = series.map(({ field }) => points.map((point) => point[field]));
    plot?.setData([points.map((point) => point.atMs), ...columns]);
  }, [plot, points]);

  const shown = points.at(hoveredIndex ?? -1);
  const hasData = points.some((point) => series.some(({ field }) => point[field] !== null));
  return (
    <figure class="overview-chart">
      <figcaption class="spread">
        <strong>{title}</strong>
        {shown && hoveredIndex !== undefined && <span class="muted small">{formatClock(shown.atMs)}</span>}
      </figcaption>
      <dl class="overview-legend">
        {series.map(({ label, field }) => {
          const value = shown?.[field] ?? null;
          return (
            <div key={field}>
              <dt>{label}</dt>
              <dd>{value === null ? "–" : format(value)}</dd>
            </div>
          );
        })}
      </dl>
      <div class="overview-plot">
        <div ref={container} role="img" aria-label={describe(props)} />
        {!hasData && <p class="muted small">{points.length === 0 ? "Measuring…" : "No requests yet"}</p>}
      </div>
    </figure>
  );
}
