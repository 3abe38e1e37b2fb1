// The legend of the lanes' shapes, colours and lines.
import type { JSX } from "preact";
import { RoleIcon } from "./role_icon.tsx";

const ROLES = [
  ["leader", "leader"],
  ["candidate", "candidate"],
  ["preCandidate", "pre-candidate"],
  ["follower", "follower"],
  ["down", "down"],
] as const;

/** A legend symbol and its explanation. */
interface LegendItem {
  readonly name: string;
  readonly kind: string;
  readonly width: number;
  readonly path: string;
  readonly stroke: number;
  readonly dashes?: string;
  readonly meaning: string;
}

const LEGEND_ITEMS: readonly LegendItem[] = [
  {
    name: "lost",
    kind: "bad",
    width: 12,
    path: "M3 3l10 10M13 3 3 13",
    stroke: 2,
    meaning: "Below a step: something it sent was never received. Above it: something was refused.",
  },
  {
    name: "late",
    kind: "late",
    width: 14,
    path: "M0 8h16",
    stroke: 2,
    dashes: "4 2",
    meaning: "A reordered, duplicated or delayed message. Select its step to see the whole arrow.",
  },
  {
    name: "commit",
    kind: "commit",
    width: 8,
    path: "M8 2v12",
    stroke: 4,
    meaning: "The node's commit index advanced.",
  },
];

const ARROWS_HELP =
  "An arrow starts at the step that produced the message. Votes and acknowledgements wait for the fsync, so their arrows include that time.";

export function Legend(): JSX.Element {
  return (
    <ul class="roles" aria-label="Legend">
      {ROLES.map(([role, name]) => (
        <li key={role}>
          <RoleIcon role={role} named /> {name}
        </li>
      ))}
      {LEGEND_ITEMS.map((item) => (
        <li key={item.name} title={item.meaning}>
          <LegendIcon item={item} /> {item.name}
        </li>
      ))}
    </ul>
  );
}

/** The full explanations, for users who cannot hover. */
export function LegendDetails(): JSX.Element {
  return (
    <>
      <h3>Symbols</h3>
      <dl>
        {LEGEND_ITEMS.map((item) => (
          <div key={item.name}>
            <dt>
              <LegendIcon item={item} /> {item.name}
            </dt>
            <dd>{item.meaning}</dd>
          </div>
        ))}
        <div>
          <dt>arrow</dt>
          <dd>{ARROWS_HELP}</dd>
        </div>
      </dl>
    </>
  );
}

function LegendIcon({ item: { dashes, kind, path, stroke, width } }: { item: LegendItem }): JSX.Element {
  return (
    <svg class={`sign ${kind}`} viewBox="0 0 16 16" width={width} height="12" aria-hidden="true">
      <path d={path} stroke="currentColor" stroke-width={stroke} stroke-dasharray={dashes} fill="none" />
    </svg>
  );
}
