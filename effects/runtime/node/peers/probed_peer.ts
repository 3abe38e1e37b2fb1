// What `peer_probes.ts` has learned about one peer. All times are on this node's monotonic clock.
import type { Trip } from "../../../../core/leadership/links.ts";
import type { Peer } from "../../../../core/leadership/view.ts";
import type { ProbeReport } from "./probe_report.ts";
import type { ClockSample } from "./clock_sample.ts";

export interface ProbedPeer extends Peer {
  /** When the next probe is due. */
  probeAt: number;
  /** Responses to probes numbered up to this one are outdated. */
  outdated: number;
  /** The round-trip times of the last two probes. */
  roundTrips?: readonly [number, number];
  /** The recent probes, by which `core/leadership/links.ts` rates the link. */
  trips: readonly Trip[];
  /** The bytes that had been sent to the peer before the latest probe that was answered. */
  confirmedBytes: number;
  sample?: ClockSample;
  /** The latest report since the peer has connected. */
  report?: ProbeReport;
  /** The latest report from any connection. */
  lastReport?: ProbeReport;
  reportedAt: number;
  /** When a peer that had reported before has connected again. */
  reconnectedAt: number;
  /** The applied index in the report before the latest. */
  previouslyApplied: number;
  /** This node's commit index when the previous report arrived. */
  previousCommit: number;
  /** False if the peer's state machine lags by more than one probe interval. */
  keepsUp: boolean;
  /** Whether the last probe since the last handshake was answered. */
  isAnswering?: boolean;
  /** Whether the promise in `report` predates the close of a connection. */
  isPromiseVoid?: boolean;
}

export function unprobedPeer(): ProbedPeer {
  return {
    probeAt: -Infinity,
    outdated: 0,
    previousCommit: 0,
    keepsUp: true,
    trips: [],
    confirmedBytes: 0,
    reportedAt: -Infinity,
    reconnectedAt: -Infinity,
    previouslyApplied: 0,
  };
}
