// Follows one leader's term (its "reign") to the campaign that ends it, for the hints in `leader_changes.ts`. It
// records whether the challenger had just heard from the leader, and whether the leader was still reachable.
//
// A group is `lossless` if `raftfold fuzz` ran it without faults, so that its tick and its election timeout are known.
// In any other log, time is estimated from the timestamps and from the leader's messages to the other followers.
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { isRefusal } from "../../../checks/mod.ts";
import { type LogEvent, type LogGroup, messageOf, peerMessageOf } from "../../events/log_event.ts";
import { campaignOf, type Reign } from "./campaigns.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { isFromLeader } from "../../../../core/message_origin.ts";

/** Shorter gaps come from a simulation, whose log has the times of the machine and not of the nodes. */
const MIN_HEARTBEAT_MS = 5;

/** A longer gap is a pause of the test, not a heartbeat interval. */
const MAX_HEARTBEAT_MS = 1_000;
/** The first empty appends of a term may only announce the leader or a commit. Any later one is a heartbeat. */
const MAX_ANNOUNCEMENTS = 3;
/** A follower is in steady contact if it got this share of the messages that the best connected follower got. */
const MIN_CONTACT_SHARE = 0.75;

/** What one follower has received from the current leader. */
interface Contact {
  count: number;
  line: number;
  at: number | null;
  /** The longest time between two messages. */
  maxGapMs: number;
  /** The highest `count` of any follower when this one got its last message. */
  round: number;
  /** Whether it has rejected that message. */
  hasRejected: boolean;
}

/** The first campaign in a later term than the leader's. */
export interface Challenge {
  readonly node: NodeId;
  readonly line: number;
  /** Null unless the node had heard from the leader shortly before. */
  readonly heard: Contact | null;
  /** The times since the leader's last message to this node, and to any node. NaN without times. */
  readonly silenceMs: number;
  readonly idleMs: number;
  /** Whether the node had campaigned in the leader's term too. */
  readonly wasCandidate: boolean;
}

/** One leader's term, and how it ends. */
export interface EndedReign extends Reign {
  readonly contacts: Map<NodeId, Contact>;
  /** The highest number of messages that any follower has received. */
  rounds: number;
  hasHeartbeats: boolean;
  /** The time of its latest message. */
  activeAt: number | null;
  challenge: Challenge | null;
  /** Whether the challenger's vote request reached the leader, which shows that the leader was up and connected. */
  wasReachable: boolean;
  isTransferred: boolean;
  /** The challenger's time without a message, as a multiple of its longest earlier gap. Null without usable times. */
  silenceRatio: number | null;
}

export function startReign(reign: Reign): EndedReign {
  return {
    ...reign,
    contacts: new Map(),
    rounds: 0,
    activeAt: reign.at,
    hasHeartbeats: false,
    challenge: null,
    wasReachable: false,
    isTransferred: false,
    silenceRatio: null,
  };
}

/** Updates the reign with the next event. `campaigns` has the term of each node's latest campaign before it. */
export function addToReign(
  reign: EndedReign,
  event: LogEvent,
  group: LogGroup,
  campaigns: ReadonlyMap<NodeId, number>,
): void {
  // A heartbeat may arrive while the vote request is in flight, so the time of sending counts where it is known.
  const message = group.lossless && campaignOf(event) ? messageOf(event) : peerMessageOf(event);
  if (message === null) return;
  const { from, term, to, type } = message;

  if (type === "TimeoutNow" && from === reign.leader) reign.isTransferred = true;
  if (term === reign.term) addMessageOfTerm(reign, message, event, group);
  if (type === "RequestVote" && term > reign.term) {
    if (reign.challenge === null) addChallenge(reign, { node: from, event, group, campaigns });
    reign.wasReachable ||= to === reign.leader && from !== to && term === reign.term + 1;
  }
}

function addMessageOfTerm(reign: EndedReign, message: PeerMessage, event: LogEvent, { lossless }: LogGroup): void {
  const isEmpty = message.type === "Heartbeat" || (message.type === "Append" && message.entries.length === 0);
  // After a pause of a whole tick, an empty message is a heartbeat and not an announcement.
  if (lossless && isEmpty) reign.hasHeartbeats ||= elapsedMs(reign.activeAt, event.at) >= lossless.tickMs;

  if (isFromLeader(message) && reign.challenge === null) {
    const { count } = addContact(reign, message.to, event);
    if (!lossless && isEmpty) reign.hasHeartbeats ||= message.type === "Heartbeat" || count > MAX_ANNOUNCEMENTS;
  }
  if (message.type === "AppendResponse") {
    const contact = reign.contacts.get(message.from);
    if (contact !== undefined) contact.hasRejected = isRefusal(message);
  }
}

function addContact(reign: EndedReign, follower: NodeId, { at, line }: LogEvent): Contact {
  const create = (): Contact => ({ count: 0, line, at, maxGapMs: 0, round: 0, hasRejected: false });
  const contact = entryOf(reign.contacts, follower, create);
  contact.maxGapMs = Math.max(contact.maxGapMs, elapsedMs(contact.at, at) || 0);
  contact.count++;
  contact.line = line;
  contact.at = at;

  reign.rounds = Math.max(reign.rounds, contact.count);
  reign.activeAt = at;
  contact.round = reign.rounds;
  return contact;
}

function addChallenge(
  reign: EndedReign,
  campaign: { node: NodeId; event: LogEvent; group: LogGroup; campaigns: ReadonlyMap<NodeId, number> },
): void {
  const { campaigns, event: { at, line }, group: { lossless }, node } = campaign;
  const contact = reign.contacts.get(node);
  const silenceMs = elapsedMs(contact?.at ?? reign.at, at);
  const isRecent = contact !== undefined &&
    (lossless ? isWithinTimeout(silenceMs, lossless.timeoutMs) : hasKeptUp(contact, reign));
  if (isRecent && at !== null && hasUsableTimes(contact)) reign.silenceRatio = silenceMs / contact.maxGapMs;

  reign.challenge = {
    node,
    line,
    heard: isRecent ? contact : null,
    silenceMs,
    idleMs: elapsedMs(reign.activeAt, at),
    wasCandidate: campaigns.get(node) === reign.term,
  };
}

/** Whether the follower got most of the leader's messages, and missed at most the latest round of them. */
function hasKeptUp({ count, round }: Contact, { rounds }: EndedReign): boolean {
  return rounds - round <= 1 && count >= Math.max(2, MIN_CONTACT_SHARE * rounds);
}

function hasUsableTimes({ at, maxGapMs }: Contact): boolean {
  return at !== null && maxGapMs >= MIN_HEARTBEAT_MS && maxGapMs < MAX_HEARTBEAT_MS;
}

/** NaN if a time is unknown, so that every comparison with the result is false. */
function elapsedMs(from: number | null, to: number | null): number {
  return from === null || to === null ? NaN : to - from;
}

/** Whether no election timer can have expired. Timeouts vary, but rarely by more than a factor of two. */
export function isWithinTimeout(ms: number, timeoutMs: number): boolean {
  return 2 * ms < timeoutMs;
}
