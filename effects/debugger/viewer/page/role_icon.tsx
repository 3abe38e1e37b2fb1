// The icon for a role, matching its shape in the lanes.
import type { JSX } from "preact";
import type { NodeView } from "../node_view.ts";

/** A role, or the marker for a node that is down or has no recording of that time. */
export type DisplayedRole = NodeView["role"] | "down" | "unrecorded";

const SHAPES: Readonly<Record<DisplayedRole, readonly [path: string, name: string]>> = {
  follower: ["M8 2.6a5.4 5.4 0 1 0 0 10.8a5.4 5.4 0 1 0 0-10.8z", "follower"],
  preCandidate: ["M8 1.5 14.5 8 8 14.5 1.5 8z", "pre-candidate"],
  candidate: ["M8 2 14.5 13.5H1.5z", "candidate"],
  leader: ["M2.8 2.8h10.4v10.4H2.8z", "leader"],
  down: ["M8 2.6a5.4 5.4 0 1 0 0 10.8a5.4 5.4 0 1 0 0-10.8z", "down"],
  unrecorded: ["M3 7.5h10v1H3z", "not recorded"],
};

/** A role's symbol. With `named`, a label is next to it, so it is hidden from screen readers. */
export function RoleIcon({ role, named = false }: { role: DisplayedRole; named?: boolean }): JSX.Element {
  const [path, name] = SHAPES[role];
  const label = named ? { "aria-hidden": true } as const : { role: "img", "aria-label": name } as const;
  return (
    <svg class={`shape ${role}`} viewBox="0 0 16 16" width="12" height="12" {...label}>
      {named ? null : <title>{name}</title>}
      <path d={path} fill={role === "down" ? "none" : "currentColor"} stroke="currentColor" stroke-width="1" />
    </svg>
  );
}

/** The role to display for a node, which may be down. */
export function displayedRole({ isUnrecorded, role, running }: NodeView): DisplayedRole {
  if (isUnrecorded) return "unrecorded";
  return running ? role : "down";
}

export function roleName(role: DisplayedRole): string {
  return SHAPES[role][1];
}
