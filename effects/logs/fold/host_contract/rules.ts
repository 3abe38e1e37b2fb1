// The rules of the contract for hosts (docs/reference/reducer.md), as `replay` and `fuzzRaft` cite them.
import type { FaultReason, RefusedReason } from "../../../../core/outbox.ts";
import type { StartError } from "../../../../core/start.ts";

const TITLES = {
  1: "Messages",
  2: "Persist",
  3: "Send",
  4: "Apply",
  5: "RestoreSnapshot",
  6: "Tick",
  7: "SnapshotWanted",
  8: "Requests",
  9: "Refused and Fault",
  10: "Restarts",
} as const;

function rule(number: keyof typeof TITLES, demand: string): { readonly rule: number; readonly text: string } {
  return { rule: number, text: `The host breaks rule ${number} of the contract (${TITLES[number]}). ${demand}` };
}

export const CONTRACT_PAGE = 'See "The contract for hosts" in docs/reference/reducer.md.';

/** The cause of each mistake that a host can make. */
export const BREACHES = {
  oldState: rule(1, "Keep the node that step returns, and never call step from inside an effect: queue the message."),
  copiedState: rule(
    1,
    "Pass step the very node that it has returned. structuredClone and JSON break a state: copy it with the Node codec.",
  ),
  effectAsMessage: rule(1, "Carry out an effect instead of giving it to step. For a Send, deliver its field message."),
  messageFields: rule(1, "Give step one message at a time, with a known type and all the fields of that type."),
  startOutbox: rule(1, "Carry out the outbox of start too. It applies the entries that are already committed."),
  persisted: rule(2, "After each write, deliver all of Persist.then. Its Persisted goes back to the node."),
  ownMessages: rule(2, "Persist.then also has the node's own votes and acknowledgements. Give them to the node."),
  waitingMessages: rule(2, "After each write, send the messages in Persist.then to their peers."),
  writeOrder: rule(
    2,
    "Deliver Persist.then unchanged and in order, only when this write and all earlier ones are durable. " +
      "A node's own messages must not pass through a network that loses or reorders them.",
  ),
  hardState: rule(
    2,
    "Store the term and the vote of every Persist before you deliver its then, and pass them to start (rule 10).",
  ),
  commit: rule(2, "Store the commit index of each Persist atomically with its entries, and pass it to start."),
  entries: rule(
    2,
    "Store the entries and the snapshot of every Persist before you deliver its then, and pass them to start (rule 10).",
  ),
  entryData: rule(2, "Store each entry unchanged, whatever bytes it has, and pass it to start (rule 10)."),
  diskFormat: rule(
    2,
    "JSON.stringify does not preserve a Uint8Array. Store each write with the Persist codec of /host, and restart " +
      "with foldPersists.",
  ),
  wholeWrites: rule(2, "Store each Persist whole, atomically and in order."),
  truncation: rule(2, "The entries of a Persist replace all stored entries from their first index on."),
  discard: rule(2, "When a Persist carries a snapshot, discard the Apply effects that are still waiting."),
  send: rule(3, "Send each message to the node in its field to, without altering it."),
  sendEffect: rule(3, "Carry out every Send: deliver its message to the node in its field to."),
  wireFormat: rule(
    3,
    "The network must deliver a message unchanged, and plain JSON does not preserve a Uint8Array. Send " +
      "JSON.stringify(codec.encode(message)) and read codec.decode(JSON.parse(text)), with the codec " +
      "peerMessageFor(id) of /host.",
  ),
  receiver: rule(3, "Give a node only the messages whose field to is its id. peerMessageFor checks that."),
  snapshotStatus: rule(
    3,
    "Report the outcome of every InstallSnapshot with SnapshotStatus, as failed if it is unknown.",
  ),
  apply: rule(
    4,
    "Apply the entries of every Apply once and in order, then give the node Applied with the index of the last one.",
  ),
  appliedFields: rule(4, 'After an Apply, give the node { type: "Applied", index } with the index of its last entry.'),
  confChange: rule(4, "Give the node one ApplyConfChange for each configuration change, before its Applied."),
  veto: rule(4, "All nodes must apply or veto a change alike, so decide only from the replicated state."),
  storedConfiguration: rule(4, "Store the configuration with the applied index, and pass both to start."),
  restore: rule(5, "Restore each RestoreSnapshot, then give the node SnapshotAvailable or SnapshotUnavailable."),
  tick: rule(6, "Give every node a Tick at a steady pace, whatever its role, and also after a restart."),
  tickFields: rule(6, 'Write each tick as { type: "Tick", random: Math.random() }.'),
  tickPace: rule(
    6,
    "Give each node its ticks at a steady pace, from one timer. Stop a timer before you start another.",
  ),
  random: rule(6, "Give each Tick a fresh random in [0, 1), or the nodes do not get different timeouts."),
  snapshotWanted: rule(7, "Answer SnapshotWanted: make a new snapshot, then give the node SnapshotAvailable."),
  snapshot: rule(
    7,
    "A snapshot has the index and term of the last applied entry, and the configuration at that index.",
  ),
  snapshotData: rule(7, "The data of a snapshot is the state at its index. Store and send the two together."),
  compact: rule(7, "Compact only up to an index that Applied has reported and that SnapshotAvailable covers."),
  request: rule(8, "A proposal needs at least one entry. Build each with proposal or proposeConfChange."),
  proposeFields: rule(
    8,
    'Write { type: "Propose", ticket: 1, entries: [proposal(bytes)] }, where the ticket is an integer of your choice ' +
      "and bytes is a Uint8Array, such as new TextEncoder().encode(text).",
  ),
  readContext: rule(8, "The context of a ReadIndex must be unique, also across restarts."),
  fault: rule(9, "Stop a node after a Fault, because its disk or state machine contradicts it."),
  restart: rule(
    10,
    "A node must restart with everything that it has stored: pass that to start, and call bootstrap only for a new node. " +
      "With startHost, pass isNew to the storage only at a node's first start. Replace a node that has lost its storage " +
      "by one with a new id.",
  ),
  restoreAtStart: rule(10, "If the stored snapshot is ahead of the state machine, restore it before you call start."),
  appliedIndex: rule(
    10,
    "Pass start the index that the state machine has reached, which may be below the commit index.",
  ),
  firstConfiguration: rule(10, "Start every new node with the first configuration of its cluster, or with a snapshot."),
} as const;

export type Breach = keyof typeof BREACHES;

/** The public kind of the hint for a breach. */
export function hintKindOf(breach: Breach): string {
  return `host-rule-${BREACHES[breach].rule}`;
}

/** The errors of `start`, `step` and `foldPersists` that point at the host. Any other concerns a peer's message. */
export const ERROR_TYPES = [
  "CommitBeyondLog",
  "ConflictWithCommitted",
  "AppliedOutOfRange",
  "PersistedFromTheFuture",
  "CompactBeyondApplied",
  "CompactBeyondSnapshot",
  "ConfChangeNotApplicable",
  "RandomOutOfRange",
  "EmptyProposal",
  "PayloadNotBytes",
  "UnreadableConfChange",
  "InvalidSnapshot",
  "LogHasGap",
  "CommitOutOfRange",
  "InconsistentWrite",
] as const satisfies readonly ErrorType[];

export type ErrorType = (FaultReason | RefusedReason | StartError)["type"] | "InconsistentWrite";
