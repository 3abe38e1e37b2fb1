// Describes a captured value (`capture.ts`) in one short line, for the errors of `checkMachine`.
import { type Captured, Composite } from "./composite.ts";

const MAX_SHOWN_DEPTH = 3;
export const MAX_SHOWN_CHARS = 80;
const MAX_SHOWN_PARTS = 27;

export function show(value: Captured, maxChars = MAX_SHOWN_CHARS): string {
  const text = showToDepth(value, MAX_SHOWN_DEPTH);
  return text.length > maxChars ? `${text.slice(0, maxChars)}…` : text;
}

function showToDepth(value: Captured, depth: number): string {
  if (value instanceof Composite) return showComposite(value, depth);
  if (typeof value === "string") {
    return JSON.stringify(value.slice(0, MAX_SHOWN_CHARS)) + (value.length > MAX_SHOWN_CHARS ? "…" : "");
  }
  return typeof value === "bigint" ? `${value}n` : String(value);
}

function showComposite(composite: Composite, depth: number): string {
  const { access, kind, text } = composite;
  if (text !== "") return `${kind} ${text}`;
  const parts = depth === 0 ? "…" : showParts(composite, depth - 1).join(", ");
  const name = kind === "Object" || kind === "Array" ? "" : `${kind} `;
  return access === "index" ? `${name}[${parts}]` : `${name}{${parts}}`;
}

function showParts(composite: Composite, depth: number): readonly string[] {
  const { members, values } = composite;
  const parts = [
    ...Array.from({ length: Math.min(values.length, MAX_SHOWN_PARTS) }, (_, i) => showValueAt(composite, i, depth)),
    ...members.slice(0, MAX_SHOWN_PARTS).map((member) => showToDepth(member, depth)),
  ];
  return Math.max(values.length, members.length) > MAX_SHOWN_PARTS ? [...parts, "…"] : parts;
}

function showValueAt({ access, keys, values }: Composite, position: number, depth: number): string {
  if (access === "has") return showToDepth(keys[position], 0);
  const value = showToDepth(values[position], depth);
  return access === "index" ? value : `${String(keys[position])}: ${value}`;
}
