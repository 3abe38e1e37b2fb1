// A state together with the version of the machine that it belongs to.
import { type Beginning, MachineReplica, type ReportValue } from "../replica.ts";
import type { Link } from "../versions/chain.ts";
import { SlicedSnapshots } from "./snapshots.ts";

export interface Stage {
  readonly link: Link;
  readonly replica: MachineReplica;
  readonly snapshots: SlicedSnapshots;
}

export function newStage(link: Link, beginning: Beginning<unknown>, report: ReportValue): Stage {
  const replica = new MachineReplica(link.machine, beginning, report);
  return { link, replica, snapshots: new SlicedSnapshots(replica, link.machine.stateCodec !== undefined) };
}
