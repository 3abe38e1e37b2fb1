// Finds the cause of a failed Go test in its stacks: the first frame in the user's own code, and the goroutines that
// wait for a lock after a timeout. It also recognizes the error of labgob, the encoder of MIT's course 6.5840.
import { many } from "../../../describe/describe.ts";
import type { Hint } from "../../events/log_event.ts";

const GO_FRAME = /^\t(?:\S{0,500}\/)?([\w.-]{1,100}\/[\w.-]{1,100}\.go:\d{1,9})/;

const GO_LIBRARY = /^(?:runtime|testing|log|time|sync|atomic|reflect|poll|net|os|syscall|sort|slices|fmt|gob|json)\//;

/** The place that a line of a Go stack names, unless it is in the standard library. */
export function goFrameOf(text: string): string | null {
  const [, frame] = GO_FRAME.exec(text) ?? [];
  return frame === undefined || GO_LIBRARY.test(frame) ? null : frame;
}

/** labgob reports each field once, but every later test suffers from it. */
export function labgobHint(text: string, line: number): readonly Hint[] {
  const [error] = /labgob error: .{0,300}/.exec(text) ?? [];
  if (error === undefined) return [];
  const cause = "Go encodes only fields whose names start with a capital letter. The others arrive as zero values.";
  return [{ kind: "program-error", message: error, evidence: [{ line, note: "labgob says so" }], cause }];
}

interface Goroutine {
  readonly state: string;
  /** Its innermost frame outside the standard library, and the receiver of that method. */
  readonly frame: string;
  readonly receiver: string | undefined;
  readonly line: number;
}

const MAX_GOROUTINES = 10_000;

const MAX_PLACES_LISTED = 3;

/** The stacks that Go prints after a timeout. */
export class GoroutineDump {
  readonly #goroutines: Goroutine[] = [];
  /** The state of the current goroutine, such as `chan send`. Null once its frame is found. */
  #state: string | null = null;
  /** The line before a frame names its function. */
  #previous = "";

  take(text: string, line: number): void {
    this.#state = /^goroutine \d+ .{0,99}?\[([^\],]{1,99})/.exec(text)?.[1] ?? this.#state;
    const frame = this.#state === null || this.#previous.startsWith("created by") ? null : goFrameOf(text);
    if (this.#state !== null && frame !== null && this.#goroutines.length < MAX_GOROUTINES) {
      const receiver = /\)\.\w+\((0x[\da-f]+)/.exec(this.#previous)?.[1];
      this.#goroutines.push({ state: this.#state, frame, receiver, line });
      this.#state = null;
    }
    this.#previous = text;
  }

  /** A hint if goroutines wait for a lock. A stack does not show who holds it, but one that blocks on a channel may. */
  deadlock(): readonly Hint[] {
    const waiting = this.#goroutines.filter(({ state }) => /Mutex|semacquire/.test(state));
    if (waiting.length === 0) return [];
    const holder = this.#goroutines.find(({ receiver, state }) =>
      state.startsWith("chan send") && waiting.some((one) => one.receiver === receiver)
    );
    const places = [...new Map(waiting.map((one) => [one.frame, one])).values()].slice(0, MAX_PLACES_LISTED);
    const blocked = holder === undefined
      ? ""
      : `, while another one of the same object is blocked in a channel send at ${holder.frame}`;
    const frames = places.map(({ frame }) => frame).join(", ");
    return [{
      kind: "deadlock",
      message: `the test hangs with ${many(waiting.length, "goroutine")} waiting for a lock at ${frames}${blocked}`,
      evidence: [
        ...places.map(({ line }) => ({ line, note: "waits for the lock" })),
        ...holder === undefined ? [] : [{ line: holder.line, note: "waits for a receiver" }],
      ].sort((a, b) => a.line - b.line),
      cause: holder === undefined
        ? "A path returns without unlocking, locks twice, or holds the lock during an RPC."
        : "The lock is probably held during that send, and the receiver needs it. Unlock before sending, as on applyCh.",
    }];
  }
}
