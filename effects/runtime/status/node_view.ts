// One node's view of the cluster: the part of a report's `status` that the overview needs. Reports come from other
// processes, which may run another release, so they are validated here.
import * as t from "io-ts";
import { JobStatusCodec } from "../node/contract/job_status.ts";
import { NumberOrNull, StringOrNull } from "./cluster_status.ts";

const MemberView = t.intersection([
  t.type({ id: t.number, address: StringOrNull, part: t.string, match: NumberOrNull, connected: t.boolean }),
  t.partial({
    lastContactMs: t.number,
    appendWaitMs: t.number,
    clockAheadMs: t.number,
    stalled: t.string,
    appVersion: t.number,
    diskFreeBytes: t.number,
    tieBreaker: t.boolean,
  }),
]);

const Volume = t.type({ freeBytes: t.number, totalBytes: t.number, reserveBytes: t.number });

const MachineView = t.intersection([
  t.type({ version: t.number, oldestNeeded: t.number }),
  t.partial({ activity: t.string, failure: t.string, held: t.boolean, waitsFor: t.array(t.number) }),
]);

/** The fields that the overview needs of a report's `status`. */
const NodeView = t.intersection([
  t.type({
    id: t.number,
    cluster: t.string,
    release: t.string,
    running: t.boolean,
    role: t.string,
    lead: NumberOrNull,
    term: t.number,
    commit: t.number,
    applied: t.number,
    configuration: t.type({ voters: t.array(t.number), votersOutgoing: t.array(t.number) }),
    members: t.array(MemberView),
  }),
  t.partial({ clusterId: t.string, disk: Volume, freeDiskBytes: t.number, job: JobStatusCodec, stalled: t.string }),
  t.partial({ machine: MachineView }),
]);

export type MemberView = t.TypeOf<typeof MemberView>;
export type NodeView = t.TypeOf<typeof NodeView>;

export function isNodeView(status: unknown): status is NodeView {
  return NodeView.is(status);
}

export function memberIn({ members }: NodeView, id: number): MemberView | undefined {
  return members.find((member) => member.id === id);
}

/** Whether the node of `view` is connected to `member` and has heard from it recently. */
export function isInContact(view: NodeView, member: MemberView | undefined, maxSilenceMs: number): boolean {
  if (member === undefined) return false;
  const { connected, id, lastContactMs = 0 } = member;
  return id === view.id || (connected && lastContactMs <= maxSilenceMs);
}
