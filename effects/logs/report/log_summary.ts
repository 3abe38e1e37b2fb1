// Summarizes a replayed log for `raftfold replay`: its elections and commits, the messages that were ignored or
// refused, and what the reducer did on each of the first lines.
//
// The replay calls `begin` for each event, and then `take` for each of the reducer's steps. A long log has too many
// events to list, so only the first and the last few of each list are kept.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import type { Effect } from "../../../core/outbox.ts";
import { countState, countStep, emptySummary, type RunSummary } from "../../describe/run_summary.ts";
import {
  describeMessage,
  describeObjection,
  describeRoleChange,
  position,
  roleInWords,
} from "../../describe/describe.ts";
import { describeVote, isVoteRequest } from "../../describe/describe_vote.ts";
import { describeLinks, type LoggedDisruption, type Message } from "../../recorder/mod.ts";
import { firstReplaced } from "../../checks/invariants/mod.ts";
import { describeTextCommand } from "../../describe/quoted.ts";
import type { LogLines } from "../check/checked_log.ts";
import type { LogStep } from "../fold/log_fold.ts";
import { kindOfState } from "../fold/state_kind.ts";
import type { LogEvent } from "../events/log_event.ts";
import { describeRejected, type FoldedLine, foldLine, whyIgnored } from "./explain_step.ts";

export interface NotableEvent {
  /** Set if several files were joined. */
  readonly file?: string;
  readonly line: number;
  /** 0 for an event of the network. */
  readonly node: NodeId;
  /** A verb phrase: `becomes leader in term 1, …`. For the network, it is a whole clause. */
  readonly text: string;
}

/** The beginning and end of a list of events, and its full length. */
export interface EventSample {
  readonly first: readonly NotableEvent[];
  readonly last: readonly NotableEvent[];
  readonly count: number;
}

/** The number of lines whose steps are kept. */
export const MAX_FOLDED_LINES = 50;

/** The number of events kept at each end of a list. */
const MAX_EVENTS_PER_END = 25;

/** One node commits the indexes from `first` to `last`, on the lines from `line` to `lastLine`. */
interface CommitRange {
  readonly first: number;
  last: number;
  readonly line: number;
  lastLine: number;
}

export class LogSummary {
  readonly summary: RunSummary = emptySummary();
  /** How often each kind of note occurs that `summary` does not count. `ignored` counts by the type of the message. */
  readonly counts = { restarts: 0, jumps: 0, ignored: new Map<string, number>() };
  /** The state of each node after its latest step in the current run. */
  readonly #stepped = new Map<NodeId, Node>();
  /** Maps the lines of events back to their files. Null if they are the same. */
  readonly #joined: LogLines | null;
  readonly #events = new EventSampler();
  readonly #objections = new EventSampler();
  readonly #ignored = new EventSampler();
  #latestElection: readonly NotableEvent[] = [];
  /** Each node's commits since the last reported event, merged into one range of indexes and lines. */
  readonly #commits = new Map<NodeId, CommitRange>();

  /** The steps of each of the first lines. A line may repeat a tick, and an instant disk adds steps of its own. */
  readonly #lines: LogStep[][] = [];

  /** The disruptions that are not listed yet, the earliest last. Null unless the log has a whole run of a test cluster. */
  readonly #disruptions: LoggedDisruption[] | null;
  readonly #nodes = new Set<NodeId>();

  /**
   * `lines` is needed only for joined or rotated logs, whose events do not have the lines of their files, and for
   * disruptions.
   */
  constructor(lines?: LogLines) {
    this.#joined = lines?.isRenumbered ? lines : null;
    this.#disruptions = lines?.disruptions?.toReversed() ?? null;
  }

  /** What the reducer does on each of the first lines. */
  get fold(): readonly FoldedLine[] {
    return this.#lines.slice(0, MAX_FOLDED_LINES).map(foldLine).map(this.#located);
  }

  /** Elections and commits, in order. */
  get events(): EventSample {
    this.#noteDisruptions(Infinity);
    this.#flushCommits();
    return this.#sampleOf(this.#events);
  }

  /** The last of those events in which a node becomes leader, if any. */
  get latestElection(): EventSample {
    return this.#sampleOf({ first: this.#latestElection, last: [], count: this.#latestElection.length });
  }

  /** The `Refused` and `Fault` effects. */
  get objections(): EventSample {
    return this.#sampleOf(this.#objections);
  }

  /** Messages that had no effect, with the reason. */
  get ignored(): EventSample {
    return this.#sampleOf(this.#ignored);
  }

  #sampleOf({ count, first, last }: EventSample): EventSample {
    return { first: first.map(this.#located), last: last.map(this.#located), count };
  }

  readonly #located = <A extends { readonly line: number }>(item: A): A => ({
    ...item,
    ...this.#joined?.locate(item.line),
  });

  /** Call for each event, before its steps. A "jump" is a stated state that the steps do not lead to. */
  begin({ happened, line, node }: LogEvent): void {
    this.#noteDisruptions(line);
    if (happened.kind !== "state" || happened.isInferred) return;
    this.#nodes.add(node);
    const kind = happened.followsStop ? "restart" : kindOfState(this.#stepped.get(node), happened);
    const asWhat = `as a ${roleInWords(happened.state.role)} in term ${happened.state.term}`;
    if (kind === "restart") {
      this.counts.restarts++;
      this.#note(line, node, `restarts ${asWhat}`);
    } else if (kind === "jump") {
      this.counts.jumps++;
      this.#note(line, node, `continues in another state, ${asWhat}`);
    }
    if (kind === "start" || kind === "restart") this.summary.runs++;
    countState(this.summary, happened.state);
  }

  /** The first start of a node in another run, such as the next test, is not a restart. */
  beginRun(): void {
    this.#flushCommits();
    this.#stepped.clear();
  }

  /** `isExact` is false if the step's state is only inferred, so that it merely illustrates the log. */
  take(step: LogStep, isExact: boolean): void {
    const { after, before, line, message, outbox } = step;
    if (isExact) {
      this.#keepIfEarly(step);
      this.#stepped.set(after.id, after);
    }
    countStep(this.summary, before, message, after, outbox);
    for (const effect of outbox) {
      // In an illustration, an objection only shows that the inferred state is wrong.
      if (isExact || effect.type === "RoleChanged") this.#noteEffect(effect, message, { line, node: after.id });
    }
    if (this.#disruptions !== null) this.#noteDetails(step);
    if (isExact && outbox.length === 0) this.#noteIfIgnored(step);
    if (after.commit !== before.commit) this.#addCommit(step);
  }

  #keepIfEarly(step: LogStep): void {
    if (this.#lines.length > MAX_FOLDED_LINES) return;
    const latest = this.#lines.at(-1);
    if (latest?.[0].line === step.line && latest[0].after.id === step.after.id) latest.push(step);
    else this.#lines.push([step]);
  }

  #noteIfIgnored({ after, before, line, message }: LogStep): void {
    const why = whyIgnored(before, message, after);
    if (why === null) return;
    this.#ignored.add({ line, node: after.id, text: `ignores ${describeMessage(message)}: ${why}` });
    this.counts.ignored.set(message.type, (this.counts.ignored.get(message.type) ?? 0) + 1);
  }

  #addCommit({ after, before, line }: LogStep): void {
    const range = this.#commits.get(after.id);
    if (range === undefined) {
      this.#commits.set(after.id, { first: before.commit + 1, last: after.commit, line, lastLine: line });
    } else {
      range.last = after.commit;
      range.lastLine = line;
    }
  }

  /** Lists the stops and partitions of a test cluster that precede this line. */
  #noteDisruptions(beforeLine: number): void {
    while ((this.#disruptions?.at(-1)?.line ?? Infinity) < beforeLine) {
      const next = this.#disruptions?.pop();
      if (next?.type === "stop") this.#note(next.line, next.node, "stops");
      if (next?.type === "links") this.#note(next.line, 0, describeLinks(next.blocked, [...this.#nodes]));
    }
  }

  /** The run of a test cluster is short, and its reader is often learning Raft, so it lists votes and entries too. */
  #noteDetails({ after, before, line, message, outbox }: LogStep): void {
    const note = (text: string): void => this.#note(line, after.id, text);
    if (isVoteRequest(message) && outbox.length > 0) note(describeVote(before, message, outbox));
    const replaced = message.type === "Append" ? firstReplaced(before.log, after.log) : 0;
    if (replaced > 0) note(`overwrites its entry ${position(before.log.idAt(replaced))}`);
    if (message.type !== "Propose" && message.type !== "ForwardedPropose") return;
    for (const entry of after.log.slice(before.log.lastIndex + 1, after.log.lastIndex)) {
      note(`appends ${describeTextCommand(entry.data) ?? "an entry"} at ${position(entry)}`);
    }
  }

  /** Lists an event, after the commits that precede it. */
  #note(line: number, node: NodeId, text: string): void {
    this.#flushCommits();
    this.#events.add({ line, node, text });
  }

  #noteEffect(effect: Effect, message: Message, where: Omit<NotableEvent, "text">): void {
    const { line, node } = where;
    switch (effect.type) {
      case "RoleChanged":
        if (effect.to === "leader") this.#latestElection = [{ ...where, text: describeRoleChange(effect) }];
        return this.#note(line, node, describeRoleChange(effect));
      case "RestoreSnapshot":
        return this.#note(line, node, `installs a snapshot at index ${effect.snapshot.index}`);
      case "Rejected":
        return this.#note(line, node, describeRejected(effect, message));
      case "Refused": {
        const text = `refuses ${describeMessage(message)}: ${describeObjection(effect.reason)}`;
        return this.#objections.add({ ...where, text });
      }
      case "Fault": {
        const text = `stops with a fault on ${describeMessage(message)}: ${describeObjection(effect.reason)}`;
        return this.#objections.add({ ...where, text });
      }
    }
  }

  #flushCommits(): void {
    for (const [node, { first, last, line, lastLine }] of this.#commits) {
      const text = first === last ? `commits index ${first}` : `commits indexes ${first} to ${last}`;
      const end = this.#joined?.describeLine(lastLine) ?? `line ${lastLine}`;
      this.#events.add({ line, node, text: lastLine === line ? text : `${text}, the last one in ${end}` });
    }
    this.#commits.clear();
  }
}

class EventSampler implements EventSample {
  readonly first: NotableEvent[] = [];
  readonly last: NotableEvent[] = [];
  count = 0;

  add(event: NotableEvent): void {
    this.count++;
    if (this.count <= MAX_EVENTS_PER_END) this.first.push(event);
    else this.last.push(event);
    if (this.last.length > MAX_EVENTS_PER_END) this.last.shift();
  }
}
