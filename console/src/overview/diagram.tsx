// Draws the regions, with an arrow for each direction of each link. The table of links has the same facts as text.
import { Crown } from "lucide-preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Badge, listOf, plural, Status, type Tone } from "../design";
import { type Arrow, arrowBetween, type Layout, layOut, type Position } from "./geometry";
import { type LinkView, roundTrip } from "./links";
import type { RegionView } from "./model";

/** Each tone also has a dash pattern of its own in overview.css. Later entries are drawn on top. */
const LEGEND: readonly { tone: Tone; title: string; mark?: string }[] = [
  { tone: "good", title: "In sync" },
  { tone: "info", title: "Syncing" },
  { tone: "plain", title: "Unknown", mark: "?" },
  { tone: "warn", title: "Degraded", mark: "!" },
  { tone: "bad", title: "Unreachable", mark: "×" },
];

const orderOf = (link: LinkView): number => LEGEND.findIndex(({ tone }) => tone === link.state.tone);

function Line({ arrow, tone, title }: { arrow: Omit<Arrow, "label">; tone: Tone; title?: string }) {
  const length = Math.hypot(arrow.end.x - arrow.start.x, arrow.end.y - arrow.start.y);
  return (
    <g class={`arrow ${tone}`} transform={`translate(${arrow.end.x} ${arrow.end.y}) rotate(${arrow.degrees})`}>
      {title !== undefined && <title>{title}</title>}
      <line x1={-length} x2={-7} />
      <path d="M0 0 -9 -4.5V4.5z" />
    </g>
  );
}

function LinkArrow({ link, arrow, isMarked }: { link: LinkView; arrow: Arrow; isMarked: boolean }) {
  const { tone, word } = link.state;
  const mark = LEGEND[orderOf(link)]?.mark;
  return (
    <>
      <Line arrow={arrow} tone={tone} title={`${link.from} to ${link.to}: ${word}. ${link.evidence}.`} />
      {mark !== undefined && isMarked && (
        <g class={`arrow-mark ${tone}`} transform={`translate(${arrow.label.x} ${arrow.label.y})`}>
          <circle r={9} />
          <text y={4.5}>{mark}</text>
        </g>
      )}
    </>
  );
}

/** Labels a link with its round trip, on the side that faces away from the diagram's middle. */
function RoundTrip({ ms, from, to, middle }: { ms: number; from: Position; to: Position; middle: Position }) {
  const [one, other] = [24, -24]
    .map((aside) => arrowBetween(from, to, { x: 0, y: 0 }, aside))
    .map(({ start, end }) => ({ x: (start.x + end.x) / 2, y: (start.y + end.y) / 2 })) as [Position, Position];
  const distance = ({ x, y }: Position) => Math.hypot(x - middle.x, y - middle.y);
  const place = distance(one) > distance(other) ? one : other;
  const anchor = Math.abs(place.x - middle.x) < 5 ? "middle" : place.x < middle.x ? "end" : "start";
  return (
    <text x={place.x} y={place.y + 4} text-anchor={anchor}>
      {roundTrip(ms)}
    </text>
  );
}

function RegionBox({ region, centre, layout }: { region: RegionView; centre: Position; layout: Layout }) {
  const { name, state, nodes, primaryOf } = region;
  const primary = primaryOf.length === 0 ? undefined : `Primary of ${listOf(primaryOf)}`;
  const place = { left: `${centre.x - layout.box.x / 2}px`, top: `${centre.y - layout.box.y / 2}px`, width: `${layout.box.x}px`, height: `${layout.box.y}px` };
  const running = nodes.filter(({ node }) => node.answers).length;
  const look = `region-box ${state.tone} ${centre.y > layout.height / 2 + 1 ? "lower" : "upper"}`;
  if (layout.isCompact) {
    return (
      <div class={`${look} compact`} style={place} title={`${name}: ${state.word}`}>
        <Status tone={state.tone} />
        <p title={primary}>
          {primary !== undefined && <Crown />}
          <strong class="clip">{name}</strong>
        </p>
      </div>
    );
  }
  return (
    <div class={look} style={place} title={`${name}: ${state.word}`}>
      {primary !== undefined && (
        <Badge tone="info" icon={Crown} title={primary}>
          Primary
        </Badge>
      )}
      <p>
        <Status tone={state.tone} />
        <strong class="clip">{name}</strong>
      </p>
      <small class="clip">
        {state.word}
        {state.tone === "good" && ` · ${region.report?.witness === true ? "witness" : plural(nodes.length, "node")}`}
        {state.word === "Degraded" && ` · ${running}/${nodes.length} up`}
      </small>
    </div>
  );
}

export function Legend() {
  return (
    <ul class="legend" aria-label="Legend">
      {LEGEND.map(({ tone, title }) => (
        <li key={tone}>
          <svg width={30} height={10} aria-hidden="true">
            <Line arrow={{ start: { x: 1, y: 5 }, end: { x: 30, y: 5 }, degrees: 0 }} tone={tone} />
          </svg>
          {title}
        </li>
      ))}
    </ul>
  );
}

function useWidth() {
  const ref = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const element = ref.current!;
    const observer = new ResizeObserver(() => setWidth(element.clientWidth));
    setWidth(element.clientWidth);
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  return { ref, width };
}

export function Diagram({ regions, links }: { regions: readonly RegionView[]; links: readonly LinkView[] }) {
  const { ref, width } = useWidth();
  const layout = layOut(regions.length, Math.max(width, 280));
  const centres = new Map(regions.map(({ name }, i) => [name, layout.centres[i]!]));
  const placed = links
    .filter((link) => link.from !== link.to && centres.has(link.from) && centres.has(link.to))
    .sort((a, b) => orderOf(a) - orderOf(b))
    .map((link) => ({ link, key: `${link.from} ${link.to}`, from: centres.get(link.from)!, to: centres.get(link.to)! }));
  const middle = { x: width / 2, y: layout.height / 2 };
  const summary = regions
    .map(({ name, state, primaryOf }) => `${name}: ${state.word}${primaryOf.length > 0 ? ", primary" : ""}.`)
    .join(" ");
  return (
    <div
      ref={ref}
      class={layout.isCompact ? "diagram crowded" : "diagram"}
      style={{ height: `${layout.height}px` }}
      role="img"
      aria-label={summary}
    >
      <svg>
        {placed.map(({ link, key, from, to }) => {
          const arrow = arrowBetween(from, to, layout.box, layout.isCompact ? 3.5 : 9);
          return <LinkArrow key={key} link={link} arrow={arrow} isMarked={!layout.isCompact || link.state.tone !== "plain"} />;
        })}
        {regions.length <= 3 &&
          placed.map(
            ({ link, key, from, to }) =>
              link.from < link.to &&
              link.roundTripMs !== undefined && <RoundTrip key={key} ms={link.roundTripMs} from={from} to={to} middle={middle} />,
          )}
      </svg>
      {regions.map((region) => (
        <RegionBox key={region.name} region={region} centre={centres.get(region.name)!} layout={layout} />
      ))}
    </div>
  );
}
