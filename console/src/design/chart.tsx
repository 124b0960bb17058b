// A small line chart over time. It follows its container's width and the colour scheme.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";

export interface Series {
  label: string;
  /** An index into the palette. */
  colour: number;
  dashed?: boolean;
  /** One value for each time. A null is drawn as a gap. */
  values: readonly (number | null)[];
}

interface ChartProps {
  /** Describes the data for screen readers. */
  summary: string;
  /** Milliseconds since 1970, in ascending order. */
  times: readonly number[];
  series: readonly Series[];
  /** The axis reaches at least this value, so that noise does not look like a peak. */
  floor: number;
  /** Pass a function that does not change between renders. */
  format: (value: number) => string;
}

const HEIGHT = 128;
const PALETTE_SIZE = 8;
const MINUTES = new Intl.DateTimeFormat("en-GB", { timeStyle: "short" });
const SECONDS = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });

const colourOf = (index: number): string => `var(--series-${index % PALETTE_SIZE})`;

export function Swatch({ colour, dashed = false }: { colour?: number; dashed?: boolean | undefined }) {
  return <span class={dashed ? "swatch dashed" : "swatch"} style={{ color: colour === undefined ? "" : colourOf(colour) }} />;
}

/** A canvas cannot use variables, so the element resolves them for the present colour scheme. */
function resolve(element: HTMLElement, colour: string): string {
  element.style.color = colour;
  return getComputedStyle(element).color;
}

/** Returns the next of 1, 2, 4, 6, 10, 20, 40 and so on, whose halves are round numbers too. */
function roundUp(value: number): number {
  const magnitude = 10 ** Math.floor(Math.log10(value));
  return magnitude * ([1, 2, 4, 6].find((factor) => factor * magnitude >= value) ?? 10);
}

/** A line needs two points, so a value between two gaps is drawn as a dot. */
function isolatedPoints(plot: uPlot, index: number): number[] {
  const values = Array.from<number | null | undefined>(plot.data[index] ?? []);
  const isGap = (i: number) => (values[i] ?? null) === null;
  return [...values.keys()].filter((i) => !isGap(i) && isGap(i - 1) && isGap(i + 1));
}

function optionsOf(element: HTMLElement, { series, floor, format }: ChartProps, onCursor: (index: number | null) => void): uPlot.Options {
  const paint = (colour: string) => () => resolve(element, colour);
  const axis = { stroke: paint("var(--muted)"), font: `11px ${getComputedStyle(element).fontFamily}`, ticks: { show: false } };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    ms: 1,
    padding: [14, 26, 0, 0], // the right side has room for half of a time label
    legend: { show: false },
    cursor: { y: false, points: { show: false }, drag: { x: false } },
    hooks: { setCursor: [(plot) => onCursor(plot.cursor.idx ?? null)] },
    scales: { y: { range: (_plot, _min, max: number | null) => [0, roundUp(Math.max(floor, max ?? 0))] } },
    axes: [
      {
        ...axis,
        size: 22,
        space: 66,
        grid: { show: false },
        values: (_plot, splits, _axis, _space, step) => splits.map((ms) => (step < 60_000 ? SECONDS : MINUTES).format(ms)),
      },
      {
        ...axis,
        size: 50,
        grid: { stroke: paint("var(--line)"), width: 1 },
        splits: (_plot, _axis, _min, max) => [0, max / 2, max],
        values: (_plot, splits) => splits.map((value) => (value === 0 ? "0" : format(value))),
      },
    ],
    series: [
      {},
      ...series.map(({ colour, dashed = false }) => ({
        stroke: paint(colourOf(colour)),
        fill: paint(`color-mix(in srgb, ${colourOf(colour)} ${dashed || series.length > 6 ? 0 : 9}%, transparent)`),
        width: dashed ? 1.25 : 1.75,
        dash: dashed ? [4 * devicePixelRatio, 3 * devicePixelRatio] : [],
        points: { show: false, size: 4, fill: paint(colourOf(colour)), filter: isolatedPoints },
      })),
    ],
  };
}

function Readout({ times, series, format, index }: ChartProps & { index: number }) {
  return (
    <div class={index < times.length / 2 ? "chart-readout right" : "chart-readout"}>
      <strong>{SECONDS.format(times[index])}</strong>
      {series.map(({ label, colour, dashed, values }) => {
        const value = values[index] ?? null;
        return (
          <p key={label}>
            <Swatch colour={colour} dashed={dashed} />
            {label}
            <span class="push">{value === null ? "–" : format(value)}</span>
          </p>
        );
      })}
    </div>
  );
}

export function Chart(props: ChartProps) {
  const { summary, times, series, floor, format } = props;
  const canvas = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [index, setIndex] = useState<number | null>(null);
  const look = JSON.stringify(series.map(({ colour, dashed }) => [colour, dashed]));

  useLayoutEffect(() => {
    const element = canvas.current!;
    const created = new uPlot(optionsOf(element, props, setIndex), [[], ...series.map(() => [])], element);
    const observer = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height: HEIGHT }));
    const scheme = matchMedia("(prefers-color-scheme: dark)");
    const redraw = () => created.redraw();
    plot.current = created;
    observer.observe(element);
    scheme.addEventListener("change", redraw);
    return () => {
      scheme.removeEventListener("change", redraw);
      observer.disconnect();
      created.destroy();
    };
  }, [look, floor, format]);
  useLayoutEffect(() => plot.current?.setData([[...times], ...series.map(({ values }) => [...values])]), [times, series, floor, format]);

  return (
    <div class="chart" role="img" aria-label={summary}>
      <div ref={canvas} style={{ height: `${HEIGHT}px` }} />
      {index !== null && index < times.length && <Readout {...props} index={index} />}
    </div>
  );
}
