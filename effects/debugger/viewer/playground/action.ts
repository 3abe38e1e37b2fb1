// Playground actions. Each is a `TestCluster` method call as data, so that a run can be saved as a test.
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerStatus } from "../../../../core/message.ts";
import type { TestCluster } from "../../../checks/cluster/mod.ts";

/** A method name and its arguments. */
export type Action =
  | readonly ["tick" | "heal"]
  | readonly ["campaign" | "crash" | "restart", id: NodeId]
  | readonly ["propose", command: string, id: NodeId]
  | readonly ["step", id: NodeId, report: PeerStatus]
  | readonly ["partition", ...ids: NodeId[]]
  | readonly ["connect" | "disconnect", a: NodeId, b: NodeId]
  | readonly ["deliver" | "drop", filter: { readonly from?: NodeId; readonly to?: NodeId; readonly id?: number }];

/** Tells node `id` that `peer` has closed its connection. */
export function reportClosed(id: NodeId, peer: NodeId): Action {
  return ["step", id, { type: "PeerStatus", peer, healthy: false, priority: 0, promiseMs: 0, connected: false }];
}

/** Calls the action's method. */
export function applyAction(cluster: TestCluster, action: Action): TestCluster {
  switch (action[0]) {
    case "tick":
    case "heal":
      return cluster[action[0]]();
    case "campaign":
    case "crash":
    case "restart":
      return cluster[action[0]](action[1]);
    case "propose":
      return cluster.propose(action[1], action[2]);
    case "step":
      return cluster.step(action[1], action[2]);
    case "partition": {
      const [, ...ids] = action;
      return cluster.partition(...ids);
    }
    case "connect":
    case "disconnect":
      return cluster[action[0]](action[1], action[2]);
    case "deliver":
    case "drop":
      return cluster[action[0]](action[1]);
  }
}
