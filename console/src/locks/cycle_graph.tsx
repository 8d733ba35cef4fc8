// Draws a deadlock as a ring of programs and locks. The ring runs clockwise in two columns, so that no
// arrows cross and a cycle of any length fits a narrow screen.
//
//     program ──waits for──▶ lock
//        ▲                    │
//     blocked by          blocked by
//        │                    ▼
//      lock ◀──waits for── program

import { formatCount, formatName } from "../ui";
import { ownerName } from "./parts";
import { type Cycle, programOf } from "./report";

interface Node {
  kind: "program" | "lock" | "omitted";
  name: string;
  caption: string;
}

interface Point {
  x: number;
  y: number;
}

const NODE = { width: 152, height: 44 };
const GAP = { x: 84, y: 48 };
const MARGIN = 2;
const MAX_WAITS = 5;
const MAX_CHARACTERS = 19;

/** Returns an even number of nodes. Each node points to the next, and the last to the first. */
function nodesOf({ waits }: Cycle): Node[] {
  const nodes = waits.flatMap((wait, index): Node[] => {
    const program = programOf(waits, index);
    const caption = program === wait.owner ? "program" : `waits as ${ownerName(wait.owner)}`;
    return [
      { kind: "program", name: ownerName(program), caption },
      { kind: "lock", name: formatName(wait.lock), caption: "lock" },
    ];
  });
  if (waits.length <= MAX_WAITS) return nodes;
  const name = `${formatCount(waits.length - MAX_WAITS + 1)} more`;
  return [
    ...nodes.slice(0, 2 * (MAX_WAITS - 1)),
    { kind: "omitted", name, caption: "programs" },
    { kind: "omitted", name, caption: "locks" },
  ];
}

function centerOf(index: number, rows: number): Point {
  const isRight = index >= 1 && index <= rows;
  const row = isRight ? index - 1 : (2 * rows - index) % (2 * rows);
  return {
    x: MARGIN + NODE.width / 2 + (isRight ? NODE.width + GAP.x : 0),
    y: MARGIN + NODE.height / 2 + row * (NODE.height + GAP.y),
  };
}

/** Keeps both ends, because related names usually share a prefix. */
function shorten(text: string, limit: number): string {
  const characters = Array.from(text);
  if (characters.length <= limit) return text;
  const kept = (limit - 1) >> 1;
  return `${characters.slice(0, kept).join("")}…${characters.slice(-kept).join("")}`;
}

export function CycleGraph({ cycle }: { cycle: Cycle }) {
  const nodes = nodesOf(cycle);
  const rows = nodes.length / 2;
  const width = 2 * (MARGIN + NODE.width) + GAP.x;
  const height = 2 * MARGIN + rows * (NODE.height + GAP.y) - GAP.y;
  const label = "Graph of the deadlock. The following list describes each wait.";
  return (
    <svg
      class="locks-graph"
      viewBox={[0, 0, width, height].join(" ")}
      text-anchor="middle"
      role="img"
      aria-label={label}
    >
      {nodes.map((node, index) => (
        <g key={index}>
          <Box node={node} center={centerOf(index, rows)} />
          <Arrow
            from={centerOf(index, rows)}
            to={centerOf((index + 1) % nodes.length, rows)}
            isWait={index % 2 === 0}
            shift={rows > 1 ? 0 : index === 0 ? -6 : 6}
          />
        </g>
      ))}
    </svg>
  );
}

function Box({ node, center }: { node: Node; center: Point }) {
  const corner = { x: center.x - NODE.width / 2, y: center.y - NODE.height / 2 };
  return (
    <g class={`locks-node locks-${node.kind}`}>
      <title>{node.name}</title>
      <rect {...corner} {...NODE} rx={node.kind === "program" ? NODE.height / 2 : 4} />
      {/* The inner viewport clips wide characters. */}
      <svg {...corner} {...NODE}>
        <text x="50%" y="19">
          {shorten(node.name, MAX_CHARACTERS)}
        </text>
        <text x="50%" y="34" class="locks-caption">
          {shorten(node.caption, MAX_CHARACTERS + 4)}
        </text>
      </svg>
    </g>
  );
}

/** `shift` separates the two arrows of a ring that has only one row. */
function Arrow({ from, to, isWait, shift }: { from: Point; to: Point; isWait: boolean; shift: number }) {
  const isVertical = from.x === to.x;
  const middle = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 + shift };
  const half = (isVertical ? GAP.y : GAP.x) / 2 - 3;
  const degrees = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
  const text = isVertical ? { x: 8, y: 4, "text-anchor": "start" } : { y: shift > 0 ? 15 : -7 };
  return (
    <g
      class={isWait ? "locks-arrow locks-wait" : "locks-arrow"}
      transform={`translate(${[middle.x, middle.y].join(" ")})`}
    >
      <g transform={`rotate(${degrees})`}>
        <line x1={-half} x2={half - 6} />
        <polygon points={[half, 0, half - 8, -4, half - 8, 4].join(" ")} />
      </g>
      <text class="locks-caption" {...text}>
        {isWait ? "waits for" : "blocked by"}
      </text>
    </g>
  );
}
