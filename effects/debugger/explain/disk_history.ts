// Reconstructs from the nodes' text logs when a disk was nearly full. No recording shows this. Every node logs the same
// events, so repetitions are merged.
import type { NodeId } from "../../../core/entry.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import type { LogEvent } from "./log_line.ts";

interface FullDisk {
  readonly node: NodeId;
  /** The finding's text. */
  readonly what: string;
}

export class DiskHistory {
  /** `full` is null for a line that says that no disk is nearly full any more. */
  readonly #events: { readonly at: number; readonly full: FullDisk | null }[] = [];

  /** Call for each line that has a time, in any order. */
  observe({ at, fields, message }: LogEvent): void {
    const { code, member } = fields.code === undefined ? legacyDiskFields(message) : fields;
    if (code === "DiskFreed") this.#events.push({ at, full: null });
    if (code !== "DiskFull" && code !== "DiskLow") return;
    const consequence = code === "DiskLow" ? "it falls behind" : "writes that add data are rejected";
    this.#events.push({ at, full: { node: Number(member), what: `its disk is nearly full, so ${consequence}` } });
  }

  /** One finding for each period in which a disk was nearly full. */
  findings(): readonly Finding[] {
    const periods: (FullDisk & { readonly from: number; to: number | null })[] = [];
    for (const { at, full } of this.#events.toSorted((a, b) => a.at - b.at)) {
      const open = periods.filter(({ to }) => to === null);
      if (full === null) {
        for (const period of open) period.to = at;
      } else if (!open.some(({ node }) => node === full.node)) periods.push({ ...full, from: at, to: null });
    }
    return periods.map(({ from, node, to, what }) => ({
      cause: { type: "Alert", node, what, code: "DiskFull" },
      from,
      to,
      effects: [],
    }));
  }
}

/** The logs of older releases have only this text, which can no longer change. */
function legacyDiskFields(text: string): LogEvent["fields"] {
  const member = /^A disk is nearly full.* Node (\d+) has only/.exec(text)?.[1];
  if (member !== undefined) return { code: "DiskFull", member };
  return text.startsWith("No disk blocks writes") ? { code: "DiskFreed" } : {};
}
