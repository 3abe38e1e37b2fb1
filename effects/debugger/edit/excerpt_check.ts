// Replays a candidate of `excerpt.ts`, and decides whether it still shows the target: the violation or hint of the original log.
import * as E from "fp-ts/lib/Either.js";
import { attempt } from "../../base/problem.ts";
import { describeViolation } from "../../checks/mod.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { isFromRecorder, replayLogs } from "../../logs/mod.ts";
import { eventsOfLog } from "./run_events.ts";
import { wasSent } from "./scenario/scenario.ts";
import { scenarioOf } from "./scenario/build_scenario.ts";
import { beginsAlike, countNewKinds, type Target, targetOf, withoutNewKinds } from "./target.ts";

export interface LogFile {
  readonly name: string;
  readonly lines: readonly string[];
}

export class ExcerptCheck {
  readonly #target: Target;
  readonly #checkMemory: () => void;
  readonly #allowsOtherKinds: boolean;
  /** Computed on first use. */
  #unsentInTarget: number | undefined;

  /** With `allowsOtherKinds`, an excerpt may also have kinds of findings that the original lacks. */
  constructor(target: Target, checkMemory: () => void, { allowsOtherKinds }: { readonly allowsOtherKinds: boolean }) {
    this.#target = target;
    this.#checkMemory = checkMemory;
    this.#allowsOtherKinds = allowsOtherKinds;
  }

  /** The target as the files show it, or null unless they have the findings of the original. */
  async targetIn(files: readonly LogFile[]): Promise<Target | null> {
    const findings = await findingsIn(files);
    if (findings === null) return null;
    const found = targetOf(this.#allowsOtherKinds ? withoutNewKinds(this.#target, findings) : findings);
    return found !== null && isSameTarget(this.#target, found) && !this.#addsUnsent(found) ? found : null;
  }

  /** Removing a send must not turn its delivery into a message from nowhere. */
  #addsUnsent(found: Target): boolean {
    const unsent = this.#countUnsent(found);
    if (unsent === 0) return false;
    this.#unsentInTarget ??= this.#countUnsent(this.#target);
    return unsent > this.#unsentInTarget;
  }

  /** The deliveries in a recorded log that no step of it has sent. Other logs do not show what is sent. */
  #countUnsent({ findings: { log: { origin } }, group }: Target): number {
    if (!isFromRecorder(origin)) return 0;
    const { actions } = scenarioOf(() => eventsOfLog(group.events, origin.disk, this.#checkMemory));
    return actions.filter((action) => action.type === "input" ? isFromPeer(action.message) : !wasSent(action)).length;
  }
}

/** Null unless the files can be read, and form a single run. */
async function findingsIn(files: readonly LogFile[]): Promise<Target["findings"] | null> {
  const sources = files.map(({ lines, name }) => ({ name, open: () => [lines] }));
  const options = { maxPayloadBytes: Infinity };
  const logs = await attempt(() => replayLogs(sources, () => ({ defersCauses: true }), options))();
  return E.isRight(logs) && logs.right.length === 1 ? logs.right[0].findings : null;
}

function isSameTarget(original: Target, found: Target): boolean {
  if (!beginsAlike(original, found) || countNewKinds(original, found) > 0) return false;
  return describeTarget(found) === describeTarget(original);
}

function describeTarget({ findings, hint, violation }: Target): string {
  return findings.story.names.inText(violation === null ? hint?.message ?? "" : describeViolation(violation.facts));
}
