// Builds the fork that the page has asked the worker for. An illustration is a run of the reducer on the messages of another
// implementation's log, so the steps of the log must first be found in it.
import * as E from "fp-ts/lib/Either.js";
import type { Message } from "../../../../core/message.ts";
import { forkTimeline } from "../../edit/fork_timeline.ts";
import type { Timeline } from "../../timeline/timeline.ts";
import { decodeAnyMessage } from "../../../logs/mod.ts";
import { isFromPeer } from "../../../../core/message_origin.ts";
import { stepAtLine } from "../../timeline/step_at_line.ts";
import { ForkedView } from "../forked_view.ts";
import type { Request } from "../protocol.ts";
import type { ForeignLog } from "./load_source.ts";

export type ForkRequest = Extract<Request, { readonly type: "fork" }>;

interface BuiltFork {
  readonly timeline: Timeline;
  /** The first step that is not shared with the original. */
  readonly differsFrom: number;
}

/** Forks `original`, or the illustration of `logged` if that is given. A `Left` has a message for the user. */
export async function buildFork(
  original: Timeline,
  logged: ForeignLog | null,
  { at, drop, insert }: ForkRequest["fork"],
): Promise<E.Either<string, BuiltFork>> {
  const inserted: { readonly node: number; readonly message: Message }[] = [];
  for (const { node, message } of insert) {
    const decoded = decodeAnyMessage(message);
    if (E.isLeft(decoded)) return E.left(`Invalid message: ${decoded.left}`);
    inserted.push({ node, message: decoded.right });
  }
  const built = logged === null ? E.right(original) : await logged.illustrate(logged.stories[logged.test]?.test?.name);
  if (E.isLeft(built)) return E.left(built.left.message);

  const base = built.right;
  const stepOf = (number: number): number =>
    logged === null || number === 0 ? number : stepOfLine(base, logged.timeline.lineOf(number));
  const dropped = drop.map(stepOf);
  const forkPoint = Math.min(stepOf(at), ...dropped.map((number) => number - 1));
  const timeline = new ForkedView(
    base,
    forkTimeline(base, { at: forkPoint, drop: dropped, insert: inserted }),
    dropped,
  );
  return E.right({ timeline, differsFrom: forkPoint + 1 });
}

/** The step of an illustration that corresponds to a logged line. */
function stepOfLine(illustration: Timeline, line: number): number {
  // The lines of merged files are not in order, so a binary search alone could miss it.
  for (let number = 1; number <= illustration.length; number++) {
    const step = illustration.step(number);
    if (step.place.at === line && isFromPeer(step.message)) return number;
  }
  return stepAtLine(illustration, line);
}
