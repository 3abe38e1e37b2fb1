// Finds leaders that are replaced although nothing failed, and leaders that do not step down.
import type { NodeId } from "../../../../core/entry.ts";
import { isRefusal } from "../../../checks/mod.ts";
import { type LogEvent, type LogGroup, messageOf, peerMessageOf } from "../../events/log_event.ts";
import { campaignOf, type Reign } from "./campaigns.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { type Finder, hasFailed, isDefaultLog } from "./hint.ts";
import { isFromLeader } from "../../../../core/message_origin.ts";
import type { FoundHint, Silence } from "./hint_facts.ts";
import type { Quote } from "../../events/notes.ts";
import { nodesIn } from "./kinds/row.ts";

/** Shorter gaps come from a simulation, whose log has the times of the machine and not of the nodes. */
const MIN_HEARTBEAT_MS = 5;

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
interface Challenge {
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
interface EndedReign extends Reign {
  readonly contacts: Map<NodeId, Contact>;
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

export function leaderChangeFinders(group: LogGroup, reigns: readonly Reign[]): readonly Finder[] {
  // A default log shows no heartbeats.
  return isDefaultLog(group) ? [] : [needlessCampaignFinder(group, reigns), staleLeaderFinder(group)];
}

function needlessCampaignFinder(group: LogGroup, starts: readonly Reign[]): Finder {
  const ending = { challenge: null, wasReachable: false, isTransferred: false, silenceRatio: null };
  const reigns = starts.map((start): EndedReign => ({
    ...start,
    contacts: new Map(),
    rounds: 0,
    activeAt: start.at,
    hasHeartbeats: false,
    ...ending,
  }));
  let begun = 0;
  let isSilent = true;
  /** By node, the term of its latest campaign. */
  const campaigns = new Map<NodeId, number>();
  return {
    take(event) {
      if (event.line === reigns.at(begun)?.line) begun++;
      // The vote request to the old leader may be logged after the new leader's first append.
      for (let i = Math.max(0, begun - 2); i < begun; i++) addToReign(reigns[i], event, group, campaigns);
      const message = peerMessageOf(event);
      if (message?.type === "RequestVote") campaigns.set(message.from, message.term);
      isSilent &&= !(event.happened.kind === "sent" && event.happened.sent.type === "Heartbeat");
    },
    finish: () => findNeedlessCampaigns(group, reigns, isSilent),
  };
}

function addToReign(
  reign: EndedReign,
  event: LogEvent,
  { lossless }: LogGroup,
  campaigns: ReadonlyMap<NodeId, number>,
): void {
  // A heartbeat may arrive while the vote request is in flight, so the time of sending counts where it is known.
  const { at, line } = event;
  const message = lossless && campaignOf(event) ? messageOf(event) : peerMessageOf(event);
  if (message === null) return;
  const { from, term, to } = message;
  const since = (earlier: number | null): number => (at ?? NaN) - (earlier ?? NaN);
  if (message.type === "TimeoutNow" && from === reign.leader) reign.isTransferred = true;
  // The first empty messages of a term may only announce the leader or a commit. A pause or their number rules that out.
  const isEmpty = message.type === "Heartbeat" || (message.type === "Append" && message.entries.length === 0);
  if (lossless && isEmpty && term === reign.term) reign.hasHeartbeats ||= since(reign.activeAt) >= lossless.tickMs;
  if (isFromLeader(message) && term === reign.term && reign.challenge === null) {
    const contact = entryOf(
      reign.contacts,
      to,
      () => ({ count: 0, line, at, maxGapMs: 0, round: 0, hasRejected: false }),
    );
    contact.maxGapMs = Math.max(contact.maxGapMs, since(contact.at) || 0);
    reign.rounds = Math.max(reign.rounds, ++contact.count);
    reign.hasHeartbeats ||= !lossless && isEmpty && (message.type === "Heartbeat" || contact.count > 3);
    contact.line = line;
    contact.at = at;
    reign.activeAt = at;
    contact.round = reign.rounds;
  }
  const contact = reign.contacts.get(from);
  if (contact && message.type === "AppendResponse" && term === reign.term) contact.hasRejected = isRefusal(message);
  if (message.type !== "RequestVote" || term <= reign.term) return;
  if (reign.challenge === null) {
    const silenceMs = since(contact?.at ?? reign.at);
    // Without a known timeout, the messages to the other followers measure the time.
    const isRecent = contact !== undefined &&
      (lossless
        ? isWithinTimeout(silenceMs, lossless.timeoutMs)
        : reign.rounds - contact.round <= 1 && contact.count >= Math.max(2, 0.75 * reign.rounds));
    const isTimed = isRecent && at !== null && contact.at !== null && contact.maxGapMs >= MIN_HEARTBEAT_MS &&
      contact.maxGapMs < 1_000;
    if (isTimed) reign.silenceRatio = silenceMs / contact.maxGapMs;
    const idleMs = since(reign.activeAt);
    const wasCandidate = campaigns.get(from) === reign.term;
    reign.challenge = { node: from, line, heard: isRecent ? contact : null, silenceMs, idleMs, wasCandidate };
  }
  reign.wasReachable ||= to === reign.leader && from !== to && term === reign.term + 1;
}

/** Election timeouts vary, but rarely by more than a factor of two. */
function isWithinTimeout(ms: number, timeoutMs: number): boolean {
  return 2 * ms < timeoutMs;
}

/** `isSilent` means that no line shows a heartbeat being sent. */
function findNeedlessCampaigns(
  group: LogGroup,
  reigns: readonly EndedReign[],
  isSilent: boolean,
): readonly FoundHint[] {
  const { lossless } = group;
  const ended = reigns.flatMap(({ challenge, ...reign }) =>
    challenge === null || reign.isTransferred ? [] : [{ ...reign, challenge }]
  );
  type Ended = typeof ended;
  // Without times, a restart of all nodes looks the same, and tests do that up to five times in a row.
  const isTypical = (some: Ended): boolean =>
    some.length >= (hasFailed(group) || some.every(({ silenceRatio }) => silenceRatio !== null) ? 3 : 6) &&
    some.length / ended.length >= (lossless ? 0.5 : 0.8);
  const quotesOf = (some: Ended): readonly Quote[] =>
    some.slice(0, 2).flatMap(({ challenge, leader, line, term }): readonly Quote[] => [
      challenge.heard === null
        ? [line, `${nodesIn(group, leader)} leads term ${term}`]
        : [challenge.heard.line, `${nodesIn(group, challenge.node)} hears from the leader of term ${term}`],
      [challenge.line, `${nodesIn(group, challenge.node)} campaigns`],
    ]);
  const longestSilence = (some: Ended): Silence =>
    some.map(({ challenge: { node, silenceMs: ms }, leader }) => ({ leader, node, ms })).reduce((a, b) =>
      b.ms > a.ms ? b : a
    );

  const own = ended.filter(({ challenge, leader }) => challenge.node === leader);
  if (lossless && isTypical(own)) {
    return [{ facts: { kind: "leader-campaigns", leader: own[0].leader, terms: own.length }, quotes: quotesOf(own) }];
  }
  const deposed = ended.filter(({ wasReachable }) => wasReachable);
  const heard = deposed.filter(({ challenge, silenceRatio }) => challenge.heard && (silenceRatio ?? 0) <= 2);
  const sendsSome = ended.some(({ hasHeartbeats }) => hasHeartbeats);
  // When timers are never reset, many terms end before their first heartbeat. The number of terms makes up for that.
  const isChronic = sendsSome && heard.length >= (hasFailed(group) ? 6 : 20) && 5 * heard.length >= 3 * ended.length;
  const despite = isChronic || lossless ? heard : heard.filter(({ hasHeartbeats }) => hasHeartbeats);
  if (isChronic || isTypical(despite)) {
    const known = lossless && {
      silence: longestSilence(despite),
      wasCandidate: despite.every(({ challenge }) => challenge.wasCandidate),
      hadRejected: despite.every(({ challenge }) => challenge.heard?.hasRejected),
    };
    return [{
      facts: { kind: "campaigns-despite-heartbeats", terms: despite.length, ...known },
      quotes: quotesOf(despite),
    }];
  }
  // Unit tests start elections directly and tick no clock, but they do not run for five terms.
  const silent = deposed.filter(({ challenge }) =>
    lossless ? !isWithinTimeout(challenge.idleMs, lossless.timeoutMs) : deposed.length >= 5 && !sendsSome && isSilent
  );
  if (!isTypical(silent)) return [];
  return [{
    facts: {
      kind: "no-heartbeats",
      terms: silent.length,
      sendsSome,
      ...lossless && { silence: longestSilence(silent) },
    },
    quotes: quotesOf(silent),
  }];
}

interface PossiblyStaleLeader {
  readonly term: number;
  /** The first message of a higher term that it has received. */
  told: Quote | null;
  readonly seenIn: Set<"append" | "vote" | "response">;
  /** The number of its later messages to each follower, and the line of the last one. */
  readonly sent: Map<NodeId, number>;
  line: number;
}

function staleLeaderFinder(group: LogGroup): Finder {
  const leaders = new Map<NodeId, PossiblyStaleLeader>();
  const take = (event: LogEvent): void => {
    const message = peerMessageOf(event);
    if (message === null) return;
    const { from, term, to, type } = message;
    const { line } = event;
    const sender = leaders.get(from);
    const receiver = leaders.get(to);
    // With CheckQuorum a leader ignores vote requests for a while, and pre-votes carry a future term.
    if (receiver !== undefined && term > receiver.term && !type.includes(group.lossless ? "PreVote" : "Vote")) {
      receiver.told ??= [line, `it receives a message of term ${term}`];
      const kind = isFromLeader(message) ? "append" : type === "RequestVote" ? "vote" : "response";
      receiver.seenIn.add(kind);
    }
    if (sender !== undefined && term > sender.term && !type.includes("PreVote")) leaders.delete(from);
    if (!isFromLeader(message)) return;
    const leader = entryOf(
      leaders,
      from,
      (): PossiblyStaleLeader => ({ term, told: null, seenIn: new Set(), sent: new Map(), line }),
    );
    if (leader.told === null || term !== leader.term) return;
    leader.sent.set(to, (leader.sent.get(to) ?? 0) + 1);
    leader.line = line;
  };
  // Messages that were already in flight arrive late.
  const minCount = hasFailed(group) ? 4 : 20;
  const finish = (): readonly FoundHint[] =>
    [...leaders].flatMap(([node, { line, seenIn, sent, term, told }]): readonly FoundHint[] =>
      told === null || group.played.has(node) || ![...sent.values()].some((count) => count >= minCount) ? [] : [{
        facts: { kind: "stale-leader", node, term, seenIn: [...seenIn] },
        quotes: [told, [line, `it still acts as the leader of term ${term}`]],
      }]
    );
  return { take, finish };
}
