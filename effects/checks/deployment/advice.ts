// Rewrites the causes of a finding for the user of a shell, which is one of raftfold's own hosts: `startHost` or
// `startNode`.
//
// The general causes blame a Raft implementation or a host, such as "the vote is not persisted". A shell's user has
// written neither, only a network, a storage and a state machine. So each cause is translated into the part of theirs
// that could have had the same effect, or dropped if there is none.
import type { Shell } from "../../json/shell_tags.ts";
import type { Diagnosis } from "../diagnosis.ts";

/** What the user has supplied, as the manual calls it. */
interface Parts {
  readonly network: string;
  readonly storage: string;
  readonly testStorage: string;
  readonly members: string;
}

const PARTS: Readonly<Record<Shell, Parts>> = {
  startHost: {
    network: "The network behind `send`",
    storage:
      "The storage's `write` must resolve only when the whole write is durable, and `read` must return it unchanged.",
    testStorage: "Test the storage with `checkStorage`.",
    members: "voters",
  },
  startNode: {
    network: "The transport",
    storage: "The data directory must keep every write, on a disk that honors fsync.",
    testStorage: "Never start a node on an old copy of it.",
    members: "cluster",
  },
};

type Advice = (parts: Parts, shell: Shell) => string;

const lostWrite: Advice = ({ storage, testStorage }) =>
  `The storage has lost a write. ${storage} ${testStorage} Replace this node by one with a new id.`;
const hungWrite: Advice = () =>
  "A write to the storage has not finished. Check whether the disk or the database hangs.";
const alteredMessage: Advice = ({ network }) => `${network} has altered the message. It must deliver it unchanged.`;
const lostMessages: Advice = ({ network }) => `${network} loses or delays these messages.`;

/** By the id of a cause. */
const ADVICE: Readonly<Record<string, Advice>> = {
  "hardState": lostWrite,
  "commit": lostWrite,
  "entries": lostWrite,
  "wholeWrites": lostWrite,
  "vote-not-persisted": lostWrite,
  "term-not-persisted": lostWrite,
  "log-not-persisted": lostWrite,
  "truncation": ({ storage, testStorage }) =>
    `The storage has returned an entry that a later write had replaced. ${storage} ${testStorage}`,
  "entryData": ({ storage, testStorage }) =>
    "The storage has changed an entry, as a column with another character set or a length limit does. " +
    `${storage} ${testStorage} Replace this node by one with a new id.`,
  "restart": (_, shell) =>
    "The node has restarted on an empty storage. Replace it by one with a new id." +
    (shell === "startHost" ? " Pass `isNew` to the storage only at a node's first start." : ""),
  "persisted": hungWrite,
  "ownMessages": hungWrite,
  "apply": () => "The state machine's `apply` has not returned.",
  "restore": () => "The state machine has not finished restoring a snapshot.",
  "snapshotWanted": () => "The state machine has not finished making a snapshot.",
  "send": alteredMessage,
  "message-changed": alteredMessage,
  "no-response": lostMessages,
  "no-heartbeats": ({ network }) => `${network} loses the leader's heartbeats, or the leader's event loop is blocked.`,
  "node-blocked": () => "The node's event loop is blocked, or its storage hangs.",
  "tick": () => "The node's timer does not fire. Check the `clock`, and whether the event loop is blocked.",
  "tickPace": () => "The node's timer fires faster than at its start. Check the `clock`.",
  "random": () => "`random` must return a fresh number in [0, 1) each time.",
  "firstConfiguration": ({ members }) => `The first nodes must all start with the same \`${members}\`.`,
  "storedConfiguration": ({ members }) => `A node must keep the \`${members}\` of its first start.`,
};

/** The causes that apply to a shell's user as they are. */
const DEPLOYMENT_CAUSES: readonly string[] = [
  "earlier-hint",
  "earlier-violation",
  "input-missing",
  "machine-differs",
  "origin-unknown",
  "other-cluster",
  "impossible-input",
  "disk-lost",
  "one-way-link",
  "peers-unreachable",
  "joining",
  "node-removed",
  "identity-changed",
  "voter-has-leader",
  "outdated-candidate",
  "timeout-below-latency",
  "slow-node",
  "lossy-network",
  "transfer-in-progress",
];

/** Drops the causes that would be bugs of raftfold itself. If none remains, it says where else to look. */
export function adviseUserOf(shell: Shell, diagnosis: Diagnosis): Diagnosis {
  const parts = PARTS[shell];
  const causes = diagnosis.causes
    .flatMap(({ id, text }) => {
      if (id in ADVICE) return [{ id, text: ADVICE[id](parts, shell) }];
      return DEPLOYMENT_CAUSES.includes(id) ? [{ id, text }] : [];
    })
    .filter(({ text }, i, all) => all.findIndex((first) => first.text === text) === i);
  if (causes.length > 0) return { ...diagnosis, causes };
  const text = `The log cannot tell why. The run uses ${shell}, so check the network, the storage and the nodes' ` +
    "warnings, and whether lines of the log are missing.";
  return { isProven: true, causes: [{ id: "cause-unknown", text }], proof: [] };
}

const LOST_BY_HOST = "The messages do not arrive. Carry out every Send, and deliver all of Persist.then.";
const EQUAL_TIMEOUTS = "The nodes' election timeouts are equal or too close. Give each Tick a fresh random in [0, 1).";

/** What a cause means for the author of a host, where its general words would blame the reducer. */
const ADVICE_FOR_AUTHORS: Readonly<Record<string, string>> = {
  "no-response": LOST_BY_HOST,
  "no-heartbeats": "The leader's heartbeats are lost or late. Carry out every Send, and give the leader its ticks too.",
  "node-blocked": "The host does not step the node, or does not finish its writes.",
  "fixed-timeout": EQUAL_TIMEOUTS,
  "timeouts-too-close": EQUAL_TIMEOUTS,
};

/** For a handwritten host of raftfold's reducer. Drops the causes that would be bugs of that reducer. */
export function adviseAuthor(diagnosis: Diagnosis): Diagnosis {
  const causes = diagnosis.causes
    .filter(({ id }) => id in ADVICE_FOR_AUTHORS || id in ADVICE || DEPLOYMENT_CAUSES.includes(id))
    .map(({ id, text }) => ({ id, text: ADVICE_FOR_AUTHORS[id] ?? text }))
    .filter(({ text }, i, all) => all.findIndex((first) => first.text === text) === i);
  if (causes.length > 0) return { ...diagnosis, causes };
  const text = "The log cannot tell why. Its nodes run raftfold's reducer, so check how the host delivers messages, " +
    "and what it stores.";
  return { isProven: true, causes: [{ id: "cause-unknown", text }], proof: [] };
}

/** For a node with an empty log whose leader takes it for a member that has entries. */
export function adviseOnEmptyNode(shell: Shell): Diagnosis {
  const text = "A second process was started with the `id` of a member, and an empty storage. Stop it.";
  const causes = [{ id: "duplicate-id", text }, { id: "restart", text: ADVICE.restart(PARTS[shell], shell) }];
  return { isProven: false, causes, proof: [] };
}
