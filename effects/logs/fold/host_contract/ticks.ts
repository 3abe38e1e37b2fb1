// Finds nodes whose host does not advance their timers, or gives them no randomness (rule 6).
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import type { Observation } from "./mistake_facts.ts";
import { type Finding, type HostStep, toleratedTicks, type Watcher } from "./watcher.ts";

/** No sensible tick is this long. */
const MAX_TICK_MS = 30_000;
const MIN_REPEATS = 3;

/** One node between two starts. */
interface Life {
  readonly start: Node;
  /** The node's position on the clock of the log. */
  time: number;
  /** The line of its latest tick, or of its start. */
  tickLine: number;
  ticks: number;
  /** How many ticks of other nodes it has been active for since then, and when it last was. */
  missed: number;
  active: { readonly time: number; readonly line: number; readonly at: number | null } | null;
  firstAt: number | null;
  /** The number of requests that found no leader before the first tick. */
  rejections: number;
  /** The run of ticks with one `random`, and the campaigns that they have caused. */
  constant: { readonly random: number; readonly line: number; campaigns: number };
}

export class Ticks implements Watcher {
  readonly #lives = new Map<NodeId, Life>();
  /** Counts the ticks of whichever node gets most. */
  #time = 0;
  #hasElection = false;

  started(start: Node, line: number): void {
    this.#lives.set(start.id, {
      start,
      time: 0,
      tickLine: line,
      ticks: 0,
      missed: 0,
      active: null,
      firstAt: null,
      rejections: 0,
      constant: { random: NaN, line, campaigns: 0 },
    });
  }

  stepped({ after, at, before, line, message, outbox }: HostStep): void {
    const life = this.#lives.get(after.id);
    if (life === undefined) return;
    const { electionTick, heartbeatTick } = after.options;
    this.#hasElection ||= after.role !== "follower" || after.term !== before.term || O.isSome(after.lead);
    life.firstAt ??= at;
    if (message.type === "Tick") {
      life.time = Math.max(life.time + 1, this.#time);
      this.#time = life.time;
      life.ticks = life.ticks + 1;
      life.tickLine = line;
      life.missed = 0;
      if (message.random !== life.constant.random) life.constant = { random: message.random, line, campaigns: 0 };
      if (outbox.some(({ type }) => type === "Persist") && after.role !== "leader") life.constant.campaigns++;
    } else if (message.type === "Heartbeat" && O.isNone(message.read) && !this.#lives.get(message.from)?.active) {
      // The log of a single process shows time only through its leader's heartbeats.
      life.missed += heartbeatTick;
    } else {
      // A pause without any input counts little, because the process may have been stopped.
      life.missed += Math.min(this.#time - (life.active?.time ?? this.#time), electionTick);
    }
    if (outbox.some((one) => one.type === "Rejected" && one.reason === "NoLeader")) life.rejections++;
    life.active = { time: this.#time, line, at };
  }

  finish(): readonly Finding[] {
    return [...this.#lives.values()].flatMap((life): readonly Finding[] => {
      const { active, constant, firstAt, missed, rejections, start, tickLine, ticks } = life;
      if (active === null) return [];
      const node = start.id;
      if (constant.campaigns >= MIN_REPEATS) {
        return [{
          mistake: { kind: "constant-random", node, timeouts: constant.campaigns, random: constant.random },
          quotes: [[constant.line, "the first such tick"], [tickLine, "the last"]],
        }];
      }
      const ms = (active.at ?? 0) - (firstAt ?? Infinity);
      const mistake: Observation | null = missed > toleratedTicks(start)
        ? { kind: "no-ticks-while-busy", node }
        : ticks === 0 && ms > MAX_TICK_MS
        ? { kind: "no-ticks-for-long", node, ms }
        : this.#time === 0 && !this.#hasElection && rejections >= MIN_REPEATS
        ? { kind: "no-ticks-while-leaderless", node, rejections }
        : null;
      if (mistake === null) return [];
      const quotes = [[tickLine, ticks === 0 ? "its start" : "its last tick"], [
        active.line,
        "its last input",
      ]] as const;
      return [{ mistake, quotes, since: tickLine }];
    });
  }
}
