// Carries the members' marks on heartbeats and their responses. Followers do not talk to each other, so the leader passes on
// what it has heard, one member at a time.
import * as t from "io-ts";
import type { NodeId } from "../../../../core/entry.ts";
import { O } from "../../../../core/fp_ts.ts";
import { type Guard, type GuardEvent, reportOf } from "../../../../core/marks/guard.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import { decodeReport, encodeReport } from "../../../machine/marks/stored_marks.ts";

/** With so few marks, a heartbeat fits the smallest `maxMessageBytes`. */
const REPORTED_MARKS = 4;
const MAX_TEXT_LENGTH = 1_000;

const MEMBER_AND_REPORT = t.tuple([t.number, t.unknown]);

export class Reports {
  /** The members whose reports each peer need not get. */
  readonly #told = new Map<NodeId, Set<NodeId>>();
  /** The last text about each member. */
  readonly #heard = new Map<NodeId, string>();

  #ticks = 0;

  /** A report may be lost, and its receiver may restart. */
  tick({ options }: Node): void {
    if (++this.#ticks % options.electionTick === 0) this.#told.clear();
  }

  /** Call when `peer` may have lost all reports. */
  forget(peer: NodeId): void {
    this.#told.delete(peer);
  }

  /** Call when the report of `member` has changed. */
  repeat(member: NodeId): void {
    for (const [peer, told] of this.#told) if (peer !== member) told.delete(member);
  }

  /** The field `marks` for an outgoing message. It is one string, so that it fits any schema. */
  textFor({ to, type }: PeerMessage, node: Node, guard: Guard): string | undefined {
    if (type !== "Heartbeat" && type !== "HeartbeatResponse") return undefined;
    const told = this.#told.get(to) ?? new Set([to]);
    const id = [node.id, ...type === "Heartbeat" ? guard.reports.keys() : []].find((member) => !told.has(member));
    if (id === undefined) return undefined;
    this.#told.set(to, told.add(id));
    const { choice, marks } = guard.reports.get(id) ?? reportOf(guard);
    return JSON.stringify([id, encodeReport({ choice, marks: marks.slice(-REPORTED_MARKS) })]);
  }

  /** Returns null unless `text` is a new report of another member. */
  read(text: string, node: Node, guard: Guard): GuardEvent | null {
    const json: unknown = text.length > MAX_TEXT_LENGTH ? null : O.toNullable(O.tryCatch(() => JSON.parse(text)));
    if (!MEMBER_AND_REPORT.is(json)) return null;
    const [from, encoded] = json;
    if (from === node.id || !node.configuration.members.includes(from)) return null;
    if (this.#heard.get(from) === text && guard.reports.has(from)) return null;
    this.#heard.set(from, text);
    this.repeat(from);
    const report = decodeReport(encoded);
    return report === null ? null : { type: "Heard", from, report };
  }
}
