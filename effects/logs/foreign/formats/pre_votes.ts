// Finds the responses to pre-votes in a log where only the requests say that they are pre-votes.
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import type { LoggedRpc } from "../../events/logged_rpc.ts";

/** The number of requests on one link that are considered for a response. */
const MAX_OPEN = 64;

/** The terms of the requests on one link that may still be unanswered. */
interface Link {
  preVotes: number[];
  votes: number[];
  /** The number of requests, minus that of responses. */
  unanswered: number;
}

/**
 * Marks each response that may answer a pre-vote as such. If it may also answer a real request, it gets `mayVoteIn`.
 * `isOrdered` means that one order holds for all nodes.
 */
export function withPreVotesMarked(rpcs: LazyList<LoggedRpc>, isOrdered: boolean): LazyList<LoggedRpc> {
  if (
    !rpcs.some(({ request }) => request?.type === "RequestPreVote") ||
    rpcs.some(({ response }) => response?.answers === "preVote")
  ) return rpcs;
  const requests = rpcs.filter(isRequest);
  const asked = new Set(requests.map(({ from, request, to }) => `${from} ${to} ${request?.term}`));
  const echoesTerms = rpcs.filter(isResponse).every(({ from, response, to }) =>
    !response?.verdict || asked.has(`${to} ${from} ${response.term}`)
  );
  const links = new Map<string, Link>();
  const linkOf = (key: string): Link => links.get(key) ?? { preVotes: [], votes: [], unanswered: 0 };
  const addRequest = ({ from, request, to }: LoggedRpc): void => {
    // A log may show each response twice, as sent and as delivered.
    for (const key of [`${from} ${to} sent`, `${from} ${to} delivered`]) {
      const link = linkOf(key);
      const terms = request?.type === "RequestVote" ? link.votes : link.preVotes;
      if (terms.push(request?.term ?? 0) > MAX_OPEN && isOrdered) terms.shift();
      link.unanswered++;
      links.set(key, link);
    }
  };
  const isCountable = !hasDuplicates(rpcs, isOrdered);
  if (!isOrdered) requests.forEach(addRequest);
  /** The `mayVoteIn` of each marked response, by its position. */
  const marks = new Map<number, readonly number[]>();
  rpcs.forEach((rpc, at) => {
    const { from, response, stage, to } = rpc;
    if (isOrdered && isRequest(rpc)) addRequest(rpc);
    if (response === null || !isResponse(rpc)) return;
    const link = linkOf(`${to} ${from} ${stage}`);
    const fits = (term: number): boolean =>
      !response.verdict || (echoesTerms ? term === response.term : term >= response.term);
    const preVotes = link.preVotes.filter(fits);
    const votes = link.votes.filter(fits);
    if (isCountable && --link.unanswered === 0) {
      link.preVotes = [];
      link.votes = [];
    }
    if (preVotes.length === 0 || (!response.verdict && votes.includes(response.term))) return;
    // One pre-vote explains only one grant. The oldest one could explain the fewest others.
    const oldest = preVotes.reduce((a, b) => Math.min(a, b));
    const isUsed = isCountable && response.verdict &&
      (echoesTerms || (isOrdered && votes.length === 0));
    if (isUsed && link.unanswered !== 0) link.preVotes.splice(link.preVotes.indexOf(oldest), 1);
    marks.set(at, response.verdict ? votes.filter((term) => isOrdered || term === response.term) : []);
  });
  return rpcs.map((rpc, at) => {
    const { response } = rpc;
    const mayVoteIn = marks.get(at);
    return response && mayVoteIn ? { ...rpc, response: { ...response, answers: "preVote", mayVoteIn } } : rpc;
  });
}

function isRequest({ request, response, stage }: LoggedRpc): boolean {
  return request !== null && "last" in request && response === null && stage === "delivered";
}

function isResponse({ request, response }: LoggedRpc): boolean {
  return request === null && response?.answers === "vote";
}

/** Whether some link delivers more responses than requests. Counting them then proves nothing. */
function hasDuplicates(rpcs: LazyList<LoggedRpc>, isOrdered: boolean): boolean {
  const open = new Map<string, number>();
  for (const { from, request, stage, to } of rpcs) {
    if (stage !== "delivered") continue;
    const key = request === null ? `${to} ${from}` : `${from} ${to}`;
    const count = (open.get(key) ?? 0) + (request === null ? -1 : 1);
    if (count < 0 && isOrdered) return true;
    open.set(key, count);
  }
  return [...open.values()].some((count) => count < 0);
}
