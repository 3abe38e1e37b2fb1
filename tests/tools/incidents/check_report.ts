// Checks the first paragraph of `explain` against the injected fault: it must name the nodes, the cause and the time,
// and no other cause.
//
import type { NodeId } from "../../../core/entry.ts";
import type { Cause } from "../../../effects/runtime/findings/finding.ts";
import type { ExpectedFinding } from "./expected_finding.ts";

/** The allowed error of a reported time. */
const TOLERANCE_MS = 500;

const DAY_MS = 86_400_000;

/** The wording that identifies each cause. */
const CAUSE_PATTERNS: Readonly<Record<Cause["type"], RegExp>> = {
  StoodStill: /stalled/i,
  SlowDisk: /disk .*(was|been) slow/i,
  Cut: /^connectivity .* (was|been) lost|^no message from .* reached/i,
  LostMessages: /messages .*(were|been) lost/i,
  SlowMessages: /messages .*(were|been) slow/i,
  Unheard: /heard nothing from/i,
  LostData: /r[au]n on old data/i,
  Empty: /empty node .* in place of/i,
  Removed: /as a removed member/i,
  Crashed: /crashed/i,
  Restarted: /shut down gracefully/i,
  Down: /(was|been) down/i,
  HandedOver: /transferred leadership/i,
  Overload: /overloaded/i,
  FailedRequests: /requests to node \d+ (have )?failed/i,
  WritesWaited: /^writes through node .*(were|been) slow/i,
  NoLeader: /had no leader/i,
  LeaderChanged: /became leader/i,
  LockedOut: /locked out|^connections .* refused/i,
  SlowApply: /state machine .* busy or hung/i,
  Alert: /had a problem/i,
  Behind: /behind the leader/i,
  ClockDiffers: /clock .*(was|been) wrong/i,
  Refused: /refused an input|^node \d+ (has been )?stopped/i,
};

/** A sentence that names a cause. */
interface Claim {
  readonly cause: Cause["type"];
  readonly nodes: readonly NodeId[];
  /** The start and end in milliseconds since midnight, or null if not stated. */
  readonly from: number | null;
  readonly to: number | null;
  readonly sentence: string;
}

/** Returns the first paragraph of the output of `explain`. */
export function firstScreen(explained: string): string {
  return explained.trimStart().split("\n\n", 1)[0];
}

/** Lists the omissions and false claims in `screen`. */
export function checkScreen(screen: string, truth: readonly ExpectedFinding[]): readonly string[] {
  const claims = sentencesOf(screen).flatMap(parseClaim);
  const claimed = truth.map((happened) => claims.filter((claim) => isAbout(claim, happened)));
  const others = claims.filter((claim) => !claimed.flat().includes(claim));
  const isCalm = /no problem was found/i.test(screen);
  return [
    ...(truth.length === 0 && !isCalm ? ["The report does not say that nothing was wrong."] : []),
    ...(truth.length > 0 && isCalm ? ["The report says that nothing was wrong."] : []),
    ...truth.flatMap((happened, i) => findOmissions(claimed[i], happened)),
    ...others.map(({ sentence }) => `The report names another cause: ${sentence}`),
  ];
}

function isAbout(claim: Claim, { cause, nodes }: ExpectedFinding): boolean {
  return claim.cause === cause && claim.nodes.every((id) => nodes.includes(id));
}

function findOmissions(
  claims: readonly Claim[],
  { cause, from, isMinor, launched = from, nodes, to }: ExpectedFinding,
): readonly string[] {
  if (claims.length === 0) {
    return isMinor ? [] : [`The report does not name the cause: ${cause} of ${nodes.join(", ")}.`];
  }
  const silent = nodes.filter((id) => !claims.some((claim) => claim.nodes.includes(id)));
  const differences = [
    ["begins", earliest(claims.map((claim) => claim.from)), from, from - launched],
    ["ends", latest(claims.map((claim) => claim.to)), to, 0],
  ] as const;
  return [
    ...silent.map((id) => `The report does not name node ${id}.`),
    ...differences.flatMap(([what, said, real, mayBeEarlier]) => {
      if (said === null || real === null) {
        return said === real ? [] : [
          said === null
            ? `The report does not say when the fault ${what}.`
            : "The report says that the fault has ended.",
        ];
      }
      const late = Math.round(msAfter(said, real));
      return late <= TOLERANCE_MS && late >= -TOLERANCE_MS - mayBeEarlier
        ? []
        : [`In the report, the fault ${what} ${Math.abs(late)} ms too ${late > 0 ? "late" : "early"}.`];
    }),
  ];
}

function earliest(times: readonly (number | null)[]): number | null {
  return times.reduce((a, b) => a === null || (b !== null && b < a) ? b : a, null);
}

function latest(times: readonly (number | null)[]): number | null {
  return times.includes(null) ? null : Math.max(...times.flatMap((time) => time ?? []));
}

/** How many milliseconds a time of day is after a date, allowing for midnight. */
function msAfter(timeOfDay: number, date: number): number {
  const later = (timeOfDay - date % DAY_MS + DAY_MS) % DAY_MS;
  return later > DAY_MS / 2 ? later - DAY_MS : later;
}

function sentencesOf(text: string): readonly string[] {
  return text.split(/\n|(?<=\.)\s+(?=\p{Lu})/u).map((sentence) => sentence.trim());
}

function parseClaim(sentence: string): readonly Claim[] {
  const known = Object.entries(CAUSE_PATTERNS) as readonly (readonly [Cause["type"], RegExp])[];
  const found = known.find(([, words]) => words.test(sentence));
  if (found === undefined) return [];
  const times = parseTimes(sentence);
  const [from = null, to = /\bsince\b/.test(sentence) ? null : from] = times;
  return [{ cause: found[0], nodes: parseNodeIds(sentence), from, to, sentence }];
}

/** Extracts times such as `from 00:46:16.1` or `at 12.3 s`, but not durations after "up to". */
function parseTimes(sentence: string): readonly number[] {
  const times = /\b(?:from|(?<!up )to|at|since) (?:(\d\d):(\d\d):(\d\d(?:\.\d+)?)|(\d+(?:\.\d+)?) s\b)/g;
  return Array.from(
    sentence.matchAll(times),
    ([, hours = 0, minutes = 0, seconds = 0, simulated = seconds]) =>
      ((Number(hours) * 60 + Number(minutes)) * 60 + Number(simulated)) * 1000,
  );
}

/** Extracts node IDs from phrases such as `node 2`, `leader 2` and `nodes 1, 2 and 3`. */
function parseNodeIds(sentence: string): readonly NodeId[] {
  const lists = sentence.matchAll(/\b(?:node|leader)s? (\d+(?:(?:, | and )\d+)*)/gi);
  return Array.from(lists, ([, list]) => list.split(/, | and /).map(Number)).flat();
}
