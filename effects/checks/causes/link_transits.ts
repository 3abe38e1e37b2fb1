// Links each logged message to the delivery that caused it, and bounds the time at which it was sent. A log has the
// order of arrival, but a bug shows in the order of sending. A time is a position in the log (see `transit.ts`).
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { endOf, isResponse, type LoggedMessage, type NodeEvent, summaryOf, type Transit } from "./transit.ts";

/** The first and the last delivered request that a response could answer, judging by its fields. */
interface Candidates {
  readonly first: Transit;
  readonly last: Transit;
}

/** The latest crash of a node up to the time `by`. Undefined if there is none, or if the log may not show them all. */
type CrashFinder = (node: NodeId, by: number) => NodeEvent | undefined;

/** Converts the messages of a log in order. */
export class TransitLinker {
  readonly #latestCrash: CrashFinder;
  /** By the time of their arrival. */
  readonly #deliveries = new Map<number | undefined, Transit>();
  readonly #transits = new Map<LoggedMessage["request"], Transit>();
  /** By the key that `exchangeOf` gives. */
  readonly #requests = new Map<string, Candidates>();

  constructor(latestCrash: CrashFinder) {
    this.#latestCrash = latestCrash;
  }

  add(logged: LoggedMessage): Transit {
    const { arrivedMs = NaN, message, sentMs = NaN } = logged;
    const key = exchangeOf(message);
    const candidates = key === null ? undefined : this.#requests.get(key);
    const sending = this.#sendingOf(logged, isResponse(message) ? candidates : undefined);
    const request = this.#requestOf(logged, sending.trigger);
    const transit: Transit = {
      ...logged,
      ...summaryOf(message),
      ...sending,
      sentMs,
      arrivedMs,
      request,
      response: null,
    };

    if (request !== null) request.response ??= transit;
    this.#transits.set(logged, transit);
    this.#deliveries.set(logged.at, transit);
    const isDeliveredRequest = !isResponse(message) && logged.at < Infinity;
    if (key !== null && isDeliveredRequest) {
      this.#requests.set(key, { first: candidates?.first ?? transit, last: transit });
    }
    return transit;
  }

  /** Unless the log states the request of a response, it is the delivery that has triggered the response. */
  #requestOf({ message, request }: LoggedMessage, trigger: Transit | undefined): Transit | null {
    const isInferred = request === undefined && isResponse(message);
    return (isInferred ? trigger : this.#transits.get(request)) ?? null;
  }

  /** When the message can have been sent, and in the step of which delivery. */
  #sendingOf(
    logged: LoggedMessage,
    requests: Candidates | undefined,
  ): Pick<Transit, "sentAfter" | "sentBy" | "trigger"> {
    const { at, isFromEarlierLife, message, triggerAt } = logged;
    const delivery = this.#deliveries.get(triggerAt);
    const stated = delivery?.to === message.from ? delivery : undefined;
    const trigger = stated ?? (at < Infinity ? requests?.last : undefined);
    const sentAt = logged.sentAt ?? stated?.at;
    if (sentAt !== undefined) return { trigger, sentAfter: sentAt, sentBy: sentAt };

    // A response is decided when its request is handled, even if it leaves later.
    const sentAfter = requests?.first.at ?? -Infinity;
    const sentBy = requests?.last.at ?? at - 1;
    const crash = this.#latestCrash(message.from, at);
    if (crash === undefined) return { trigger, sentAfter, sentBy };
    return isFromEarlierLife
      ? { trigger, sentAfter, sentBy: Math.min(sentBy, crash.at - 1) }
      : { trigger, sentAfter: Math.min(sentBy, Math.max(sentAfter, crash.at)), sentBy };
  }
}

/** What a request shares with its response. Null if the fields of a response do not identify a request. */
function exchangeOf(message: PeerMessage): string | null {
  const { from, term, to } = message;
  const link = isResponse(message) ? `${to} ${from} ${term}` : `${from} ${to} ${term}`;
  switch (message.type) {
    case "RequestVote":
    case "RequestVoteResponse":
      return `${link} vote`;
    case "Heartbeat":
    case "HeartbeatResponse":
      return `${link} heartbeat`;
    case "Append":
    case "InstallSnapshot":
      return `${link} ${endOf(message).index}`;
    case "AppendResponse":
      return O.isNone(message.hint) ? `${link} ${message.index}` : null;
    default:
      return null;
  }
}
