// Watches for a host that gives a node no ticks, or always the same random number in them (rule 6 of its contract).
//
// A log need not have times, so this keeps a logical clock that advances with the ticks of whichever node gets the
// most. A node that keeps receiving other inputs while that clock advances, but no tick of its own, has been forgotten.
import * as O from "fp-ts/lib/Option.js";
import { isVoter } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import type { Observation } from "./mistake_facts.ts";
import { isTooLong, msBetween } from "./waiting.ts";
import type { Finding, HostStep, Watcher } from "./watcher.ts";

/** No sensible tick is this long. */
const MAX_TICK_MS = 30_000;
/** Fewer equal timeouts, or rejected requests, may be a coincidence. */
const MIN_REPEATS = 3;

/** One node between two starts. */
interface Life {
  readonly start: Node;
  /** The logical time of its latest tick. */
  time: number;
  /** The line of its latest tick, or of its start. */
  tickLine: number;
  /** The time of that tick, or of its first step. */
  tickAt: number | null;
  ticks: number;
  /** The logical time for which it has been receiving other inputs since that tick. */
  missed: number;
  /** Its latest input of any kind. */
  active: { readonly time: number; readonly line: number; readonly at: number | null } | null;
  /** The number of requests that found no leader before the first tick. */
  rejections: number;
  /** The run of ticks with one `random`, and the campaigns that they have caused. */
  constant: { readonly random: number; readonly line: number; campaigns: number };
}

export class Ticks implements Watcher {
  readonly #lives = new Map<NodeId, Life>();
  /** The logical clock. */
  #time = 0;
  #hasElection = false;

  started(start: Node, line: number): void {
    this.#lives.set(start.id, {
      start,
      time: 0,
      tickLine: line,
      tickAt: null,
      ticks: 0,
      missed: 0,
      active: null,
      rejections: 0,
      constant: { random: NaN, line, campaigns: 0 },
    });
  }

  stepped({ after, at, before, line, message, outbox }: HostStep): void {
    const life = this.#lives.get(after.id);
    if (life === undefined) return;
    const { electionTick, heartbeatTick } = after.options;
    this.#hasElection ||= after.role !== "follower" || after.term !== before.term || O.isSome(after.lead);
    life.tickAt ??= at;
    if (message.type === "Tick") {
      const isTimeout = after.role !== "leader" && outbox.some(({ type }) => type === "Persist");
      this.#tick(life, message.random, line, at);
      if (isTimeout) life.constant.campaigns++;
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
      const { active, constant, start, tickLine, ticks } = life;
      if (active === null) return [];
      if (constant.campaigns >= MIN_REPEATS) {
        return [{
          mistake: { kind: "constant-random", node: start.id, timeouts: constant.campaigns, random: constant.random },
          quotes: [[constant.line, "the first such tick"], [tickLine, "the last"]],
        }];
      }
      const mistake = this.#missingTicksOf(life, msBetween(life.tickAt, active.at));
      if (mistake === null) return [];
      const began = ticks === 0 ? "its start" : "its last tick";
      const dependsOnPace = ticks > 0;
      return [{
        mistake,
        quotes: [[tickLine, began], [active.line, "its last input"]],
        since: tickLine,
        dependsOnPace,
      }];
    });
  }

  #tick(life: Life, random: number, line: number, at: number | null): void {
    life.time = Math.max(life.time + 1, this.#time);
    this.#time = life.time;
    life.ticks++;
    life.tickAt = at;
    life.tickLine = line;
    life.missed = 0;
    if (random !== life.constant.random) life.constant = { random, line, campaigns: 0 };
  }

  /** `ms` is the time for which the node has been active without a tick. */
  #missingTicksOf({ missed, rejections, start, ticks }: Life, ms: number | null): Observation | null {
    const node = start.id;
    if (isTooLong({ ticks: missed, ms }, start)) return { kind: "no-ticks-while-busy", node };
    if (ticks === 0 && ms !== null && ms > MAX_TICK_MS) return { kind: "no-ticks-for-long", node, ms };
    const isLeaderless = this.#time === 0 && !this.#hasElection && rejections >= MIN_REPEATS;
    // Only a voter's ticks would have led to an election.
    return isLeaderless && isVoter(start.configuration, node)
      ? { kind: "no-ticks-while-leaderless", node, rejections }
      : null;
  }
}
