// Whom a leader chooses, with and without a poll. The leader is node 2, so node 3 is next in turn.
import * as O from "fp-ts/lib/Option.js";
import { ofVoters } from "../../../core/configuration.ts";
import { decideTransfer, forwardedTimeoutMs } from "../../../core/leadership/requested_transfer.ts";
import { resign } from "../../../core/leadership/resignation.ts";
import type { LeadershipView, OtherVoter } from "../../../core/leadership/view.ts";
import { type Scene, table, TIMING, viewOf, voter } from "./views.ts";

interface Case {
  readonly [id: number]: Partial<OtherVoter>;
  readonly scene?: Scene;
  readonly to?: number;
  readonly answered?: readonly number[];
  readonly isStalled?: boolean;
  readonly elapsedMs?: number;
}

function viewIn(given: Case): LeadershipView {
  const voters = [1, 3, 4].map((id) => voter(id, given[id]));
  return viewOf({ id: 2, configuration: ofVoters(1, 2, 3, 4), leads: { voters }, ...given.scene });
}

function afterPoll(given: Case): unknown {
  const { answered = [], elapsedMs = 0, isStalled = false, to } = given;
  const poll = {
    answers: new Map(answered.map((id) => [id, { applied: 10, isStalled }])),
    elapsedMs,
    timeoutMs: 5_000,
  };
  const verdict = O.toUndefined(decideTransfer({ to: O.fromNullable(to), removed: [] }, poll, viewIn(given)));
  return verdict?.type === "Start" ? O.toUndefined(verdict.among) ?? "any" : verdict?.type ?? "wait";
}

table("a requested transfer starts among the voters that answer", afterPoll, [
  ["all", { answered: [1, 3, 4] }, "any"],
  ["one may still answer", { answered: [1, 4], elapsedMs: 179 }, "wait"],
  ["it is late", { answered: [1, 4], elapsedMs: 180 }, [4, 1]],
  ["it has been silent", { answered: [1, 4], 3: { silentMs: 201 } }, [4, 1]],
  ["it would not be chosen", { answered: [1, 4], 3: { isHealthy: false } }, [4, 1]],
  ["it is preferred", { answered: [1, 4], 3: { priority: 1 }, elapsedMs: 499 }, "wait"],
  ["but not forever", { answered: [1, 4], 3: { priority: 1 }, elapsedMs: 500 }, [4, 1]],
  ["the longest log first", { answered: [1, 4], 1: { match: 11 }, elapsedMs: 180 }, [1, 4]],
  ["a named target", { to: 3, answered: [3] }, [3]],
  ["a stalled one", { to: 3, answered: [3], isStalled: true }, "wait"],
  ["a silent one", { to: 3, answered: [1, 4], elapsedMs: 999 }, "wait"],
  ["for an election timeout", { to: 3, elapsedMs: 1_000 }, "GiveUp"],
]);

table("a follower allows for the poll only in a short timeout", (ms: number) => forwardedTimeoutMs(ms, 5_000, TIMING), [
  ["a short one", 100, 460],
  ["at most the default", 4_900, 5_000],
  ["a long one", 20_000, 20_000],
]);

function withoutPoll(given: Case): unknown {
  const view = viewIn(given);
  return O.toUndefined(resign("Shutdown", view, O.toUndefined(view.leading)!).among) ?? "any";
}

table("a resignation prefers the voters that were heard recently", withoutPoll, [
  ["within two heartbeats", { 3: { silentMs: 200 } }, "any"],
  ["a silent one", { 3: { silentMs: 201, priority: 1 } }, [4, 1]],
  ["after the leader's own block", { 1: { silentMs: 900 }, 3: { silentMs: 950 }, 4: { silentMs: 900 } }, "any"],
  ["one that sends but does not answer", { scene: { 3: { ms: [1, Infinity, Infinity] } } }, [4, 1]],
  ["a slow one", { scene: { 3: { ms: 300 } } }, [4, 1]],
  ["a slow one with a priority", { scene: { 3: { ms: 300 } }, 3: { priority: 1 } }, "any"],
]);
