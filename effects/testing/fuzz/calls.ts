// Remote procedure calls between fuzzed nodes (`RaftHost.call`). A call is two messages: the request, and the value that the
// receiver's `receive` returns. The network may lose, delay or duplicate either.
import type { FuzzedNode, RaftHost } from "./host.ts";
import type { Delivery } from "./envelope.ts";

/** One life of a node, from a start to its crash. */
export interface Instance {
  readonly host: RaftHost;
  node: FuzzedNode | null;
}

export interface Posting {
  /** The delivery that the message answers, if any. */
  readonly cause: Delivery | null;
  /** Runs on the receiver for each copy that arrives. */
  readonly handle: (receiver: Instance, copy: unknown, delivery: Delivery) => unknown;
  /** Set for the messages of a call, which fails if one of them is lost. */
  readonly lose?: () => void;
}

/** In election timeouts: how soon a lost call fails, and how soon one fails whose handler never returns. */
const LOST_CALL_TIMEOUT = 0.2;

const CALL_TIMEOUT = 8;

export class LostCall extends Error {}

export interface CallContext {
  readonly electionMs: number;
  /** Gives a message to the network. */
  readonly post: (sender: RaftHost, to: number, message: unknown, posting: Posting) => void;
}

/** Rejects with a `LostCall` if the request or the response is lost, or if the receiver never returns. */
export function call(
  host: RaftHost,
  to: number,
  request: unknown,
  { electionMs, post }: CallContext,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const failAfter = (timeouts: number): number =>
      host.clock.setTimeout(() => reject(new LostCall(`node ${to} did not answer`)), timeouts * electionMs);
    const timer = failAfter(CALL_TIMEOUT);
    const lose = (): unknown => failAfter(LOST_CALL_TIMEOUT);
    const answer = (caller: Instance, response: unknown): void => {
      host.clock.clearTimeout(timer);
      if (caller.host === host) resolve(response); // the caller may have restarted meanwhile
    };
    const respond: Posting["handle"] = async (callee, copy, delivery) => {
      const response = await callee.node?.receive(copy, host.id);
      post(callee.host, host.id, response, { cause: delivery, handle: answer, lose });
    };
    post(host, to, request, { cause: null, handle: respond, lose });
  });
}
