// The playground's scenarios. A script only injects faults and requests; the reducer decides every outcome.
import type { NodeId } from "../../../../core/entry.ts";
import type { TestCluster } from "../../../checks/cluster/mod.ts";
import { type Action, reportClosed } from "./action.ts";
import { firstFrame, type Frame, nextFrame, type Setup } from "./run.ts";

type Condition = (cluster: TestCluster) => boolean;

/** A part of a scenario, after which playback pauses. A condition in the script ticks until it holds. */
interface Chapter {
  readonly caption: string;
  readonly script: readonly (Action | Condition)[];
}

/** A scenario. Without chapters, it is free play. */
export interface Preset extends Setup {
  readonly id: string;
  readonly title: string;
  readonly chapters: readonly Chapter[];
}

// Slow enough that messages are visible in flight, and that a round trip fits between two heartbeats.
const raft = { electionTick: 30, heartbeatTick: 10 };

const leads = (id: NodeId): Condition => (cluster) => cluster.leaders()[0] === id;
const isQuiet: Condition = (cluster) => cluster.inFlight(({ type }) => !type.startsWith("Heartbeat")).length === 0;
const allCommit = (index: number): Condition => (cluster) =>
  cluster.ids.every((id) => !cluster.isUp(id) || cluster.node(id).commit >= index);

/** Figure 8 of the paper, up to the choice between its endings. Each leader's no-op comes before the paper's entry. */
const FIGURE_8: Omit<Preset, "id" | "title"> = {
  size: 5,
  // One entry at a time, so that the old entries can arrive without the new leader's no-op.
  options: { raft: { ...raft, maxSizePerMsg: 0, maxInflightMsgs: 1 }, latency: 3 },
  leader: 2,
  chapters: [{
    caption: "(a) Node 1 wins term 2. Its command x=1 reaches only node 2.",
    script: [["campaign", 1], leads(1), ["partition", 1, 2], ["propose", "x=1", 1], isQuiet],
  }, {
    caption: "(b) Node 1 stops. Node 5 wins term 3 with the votes of nodes 3 and 4, and appends x=2 at the same index.",
    script: [
      ["crash", 1],
      ["heal"],
      ["campaign", 5],
      leads(5),
      ["propose", "x=2", 5],
      ["tick"],
      ["drop", { from: 5 }],
    ],
  }, {
    caption: "(c) Node 5 stops. Node 1 returns, wins term 4 and copies x=1 to node 3. " +
      "A majority now stores x=1, but it is not committed.",
    script: [
      ["crash", 5],
      ["restart", 1],
      ["campaign", 1],
      isQuiet,
      ["campaign", 1],
      leads(1),
      ["disconnect", 1, 4],
      (cluster) => {
        const node = cluster.node(1);
        return node.role === "leader" && node.own.progress[2].match === 3;
      },
      ["tick"],
    ],
  }],
};

/** Node 1 stops, and node 5 asks for votes until it has the term for them. */
const RETURN_OF_NODE_5: Chapter["script"] = [
  ["crash", 1],
  ["drop", { from: 1 }],
  ["heal"],
  ["restart", 5],
  ["campaign", 5],
  isQuiet,
  ["campaign", 5],
];

const ENDING_D: Chapter = {
  caption: "(d) Node 1 stops again. Node 5 wins term 5 and overwrites x=1, so committing it would have been unsafe " +
    "(§5.4.2). “Figure 8 (e)” shows the other ending.",
  script: [...RETURN_OF_NODE_5, allCommit(4)],
};

const ENDING_E: readonly Chapter[] = [{
  caption: "(e) This time node 1 also gets an entry of its own term to a majority. That commits x=1 too.",
  script: [(cluster) => cluster.node(1).commit === 4],
}, {
  caption:
    "Node 1 stops again. Node 5 campaigns, but nodes 2 and 3 have newer logs and refuse, so x=1 is safe (§5.4.2).",
  script: [...RETURN_OF_NODE_5, isQuiet],
}];

/** All scenarios. The first is the default. */
export const PRESETS: readonly Preset[] = [
  { id: "five", title: "Five nodes", size: 5, options: { raft, latency: [3, 4] }, chapters: [] },
  { id: "three", title: "Three nodes", size: 3, options: { raft, latency: [3, 4] }, chapters: [] },
  {
    id: "split-vote",
    title: "Split vote",
    size: 5,
    options: { raft, latency: 4 },
    leader: 1,
    chapters: [{
      caption: "The leader stops. Nodes 2 and 5 time out at the same moment, and both campaign for term 2.",
      script: [["crash", 1], ["campaign", 2], ["campaign", 5], ["tick"], ["tick"]],
    }, {
      caption:
        "Each reaches one voter first. A node votes only once per term, so both end with two of the three votes needed.",
      script: [["deliver", { from: 5, to: 4 }], isQuiet],
    }, {
      caption: "Every node picks a new random timeout. The first to expire starts a new term and wins it (§5.2).",
      script: [allCommit(2)],
    }],
  },
  {
    id: "stale-leader",
    title: "Stale leader",
    size: 5,
    options: { raft, latency: 4 },
    leader: 1,
    chapters: [{
      caption:
        "A partition leaves leader 1 with only node 2. It accepts x=1, but two copies out of five cannot commit it.",
      script: [["partition", 1, 2], ["propose", "x=1", 1], isQuiet],
    }, {
      caption: "The majority elects node 4 and commits x=2. There are now two leaders, but in different terms.",
      script: [["campaign", 4], leads(4), ["propose", "x=2", 4], isQuiet],
    }, {
      caption: "The partition heals. Node 1 sees the higher term and steps down. The uncommitted x=1 is overwritten.",
      script: [["heal"], allCommit(3)],
    }],
  },
  {
    id: "killed-leader",
    title: "Killed leader",
    size: 3,
    options: { raft: { ...raft, preVote: true, checkQuorum: true }, latency: 1 },
    leader: 1,
    chapters: [{
      caption: "Node 3's connection to leader 1 breaks, so it asks for pre-votes at once. " +
        "The others still have a leader and ignore it, so a false report deposes nobody.",
      script: [reportClosed(3, 1), isQuiet],
    }, {
      caption:
        "Now the leader's process is killed, and its connections close. Node 2 does not wait for its timer either.",
      script: [["crash", 1], reportClosed(2, 1)],
    }, {
      caption:
        "Their logs are equal, so the lower ID goes first. Node 2 leads after two round trips, without a split vote.",
      script: [allCommit(2)],
    }],
  },
  {
    id: "log-repair",
    title: "Log repair",
    size: 5,
    options: {
      raft,
      latency: 4,
      disks: {
        1: { log: [1, 1, 1, 4, 4, 5, 5, 6], commit: 3 },
        2: { log: [1, 1, 1, 4, 4, 5, 5, 6, 6], commit: 3 },
        3: { log: [1, 1, 1, 4], commit: 3, term: 6 },
        4: { log: [1, 1, 1, 4, 4, 4, 4], commit: 3, term: 6 },
        5: { log: [1, 1, 1, 2, 2, 2, 3, 3, 3], commit: 3, term: 6 },
      },
    },
    chapters: [{
      caption:
        "Crashes have left missing and conflicting entries, as in Figure 7. Node 1 wins; only node 2 has a better log and refuses.",
      script: [["campaign", 1], leads(1)],
    }, {
      caption:
        "Each Append names the entry before it. Nodes 3, 4 and 5 lack that entry, so they reject it and hint where to retry.",
      script: [(cluster) => cluster.inFlight({ type: "AppendResponse" }).length > 0, ["tick"], ["tick"]],
    }, {
      caption:
        "The leader resends from the last matching entry. Followers delete their conflicting entries, and all logs agree (§5.3).",
      script: [allCommit(9)],
    }],
  },
  { ...FIGURE_8, id: "figure-8", title: "Figure 8", chapters: [...FIGURE_8.chapters, ENDING_D] },
  { ...FIGURE_8, id: "figure-8e", title: "Figure 8 (e)", chapters: [...FIGURE_8.chapters, ...ENDING_E] },
];

/** Runs a preset's script, and returns one frame per action or tick. */
export function framesOf(preset: Preset): Frame[] {
  const frames = [firstFrame(preset, preset.chapters.length > 0 ? 0 : null)];
  preset.chapters.forEach(({ script }, chapter) => {
    for (const item of script) {
      const { cluster } = frames[frames.length - 1];
      const actions = typeof item === "function"
        ? new Array<Action>(cluster.tickUntil(item).now - cluster.now).fill(["tick"])
        : [item];
      for (const action of actions) frames.push(nextFrame(frames[frames.length - 1], action, chapter));
    }
  });
  return frames;
}
