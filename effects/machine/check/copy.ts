// A `Copy` is one instance of the user's state machine in `checkMachine`. It runs on the host's own replica code, with
// its own clock and random numbers. The check runs several copies through the same history, under different conditions,
// and compares each with the first one, the "reference".
//
// States are compared field by field. But a class instance or a closure can hide data from that comparison. If a state
// has one, the copies' snapshots are compared as well, allowing for codecs that write equal states as different bytes.
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import { equalBytes } from "../../base/bytes.ts";
import type { Codec } from "../codec.ts";
import type { HostMachine } from "../machine_types.ts";
import { logCodec } from "../machine_codecs.ts";
import { orThrow } from "../machine_codecs.ts";
import { MachineReplica, type Replica } from "../replica.ts";
import { type Capture, capture, matches } from "./capture.ts";
import { type Difference, findDifference, findOtherOrder } from "./difference.ts";
import type { SkipsInstances } from "./differing_pairs.ts";
import { Environment, type Globals, type Setting } from "./environment.ts";
import type { History } from "./history.ts";
import { isReordered, readable } from "./snapshot_order.ts";

/** What the test has asked to check. */
export interface Given {
  readonly machine: HostMachine<unknown, unknown, unknown>;
  readonly view: ((state: unknown) => unknown) | undefined;
  readonly history: History;
  /** Turns a decoded command into the one that `apply` gets, as the option `withTime` does. */
  readonly prepare: ((command: unknown, position: number) => unknown) | undefined;
}

/** What all copies of one check have in common. */
export interface Subject extends Given {
  readonly within: Globals["within"];
  /** Collects what the copies could not compare, in words. */
  readonly uncompared: Set<string>;
  /** Collects the fields that have differed between instances, such as `Cart._total`, and that the check has skipped. */
  readonly ignoredFields: Set<string>;
}

/** Whether the compared state is exactly what its snapshot holds. */
export function isComparedAsStored({ machine, view }: Given): boolean {
  return machine.stateCodec === undefined && view === undefined;
}

export function subjectOf(given: Given, within: Subject["within"]): Subject {
  return { ...given, within, uncompared: new Set(), ignoredFields: new Set() };
}

/** A copy's state at one position. */
export interface Checkpoint {
  /** The state, or its view. */
  readonly seen: Capture;
  readonly snapshot: Bytes;
}

export class Copy {
  readonly environment: Environment;
  readonly replica: MachineReplica;
  /** The positions at which the copy has first read a clock, and first drawn a random number. */
  readonly firstCalls: Partial<Record<keyof Setting, number>> = {};
  readonly #subject: Subject;
  readonly #commandCodec: Codec<unknown>;
  /** A second replica for `#reencode`, so that this copy's state stays untouched. */
  #scratch: Replica | undefined;
  #isRestored = false;

  constructor(subject: Subject, setting: Setting) {
    this.#subject = subject;
    this.environment = new Environment(setting);
    this.#commandCodec = logCodec("commandCodec", subject.machine.commandCodec);
    this.replica = new MachineReplica(subject.machine);
    if (subject.history.start !== null) this.replica.restore(subject.history.start.data);
  }

  /** Applies the command that leads to `position`. Returns its reply, or what the machine has thrown. */
  apply(position: number): Either<unknown, unknown> {
    const { history, prepare, within } = this.#subject;
    const { data, index } = history.commands[position - 1];
    const decodeAndApply = (): unknown => {
      const command = orThrow("The command", this.#commandCodec.decode(data));
      return this.replica.applyDecoded(prepare === undefined ? command : prepare(command, position), index);
    };
    const reply = E.tryCatch(() => within(this.environment, decodeAndApply), (error) => error);
    const { clock, random } = this.environment.called;
    if (clock.size > 0) this.firstCalls.clock ??= position;
    if (random.size > 0) this.firstCalls.random ??= position;
    return reply;
  }

  /** Whether the state comes from the default codec, so that every copy starts with the same one. */
  get isPlain(): boolean {
    return this.#subject.machine.stateCodec === undefined;
  }

  restore(snapshot: Bytes): void {
    this.#isRestored = true;
    this.replica.restore(snapshot);
  }

  /** How a reply or a state of this copy differs from the reference's. The path begins with `root`. */
  compare(root: string, expected: Capture, actual: unknown): Difference | null {
    if (matches(expected.root, actual)) return null;
    // The codec decides whether the instances in a state are equal.
    const skipsInstances = this.#isRestored || root === "state";
    const captured = capture(actual);
    const difference = differenceOf(this.#subject, root, expected, captured, skipsInstances);
    if (difference !== null || root !== "state" || !this.isPlain) return difference;
    // Marks cover the order of a `Map` and a `Set`, unless a `stateCodec` hides it.
    const reordering = findOtherOrder(expected.root, captured.root);
    return reordering && { ...reordering, path: root + reordering.path };
  }

  /** Captures the current state, or the test's view of it. */
  captureState(): Capture {
    return readView(this.#subject, this.replica.state, capture);
  }

  /** How this copy's state differs from that of `expected`. */
  differenceFrom(expected: Checkpoint): Difference | null {
    const root = rootOf(this.#subject);
    const difference = readView(this.#subject, this.replica.state, (seen) => this.compare(root, expected.seen, seen));
    if (difference !== null) return difference;
    return this.#mayHideData(expected) ? this.#compareSnapshots(expected) : null;
  }

  /** Restores this copy from its own snapshot, and returns how it then differs from `expected`. */
  restoreAndCompare(expected: Checkpoint): Difference | null {
    const snapshot = this.replica.save();
    const loss = this.#mayHideData(expected) ? this.#findLossInRestore(snapshot) : null;
    this.restore(snapshot);
    return this.differenceFrom(expected) ?? loss;
  }

  /** Private fields show only in snapshots. With a `view`, the test has chosen what to compare. */
  #mayHideData({ seen }: Checkpoint): boolean {
    return seen.mayHideData && this.#subject.view === undefined;
  }

  /**
   * A codec may write different bytes for equal states, such as a time or another order. So different bytes count only if
   * decoding and encoding reproduces the expected ones, or only reorders them.
   */
  #compareSnapshots({ seen, snapshot: expected }: Checkpoint): Difference | null {
    const actual = this.replica.save();
    if (equalBytes(actual, expected)) return null;
    const expectedAgain = this.#reencode(expected);
    const actualAgain = this.#reencode(actual);

    const isStable = equalBytes(expectedAgain, expected);
    if (isStable) {
      // Equal collections with different layouts may write their items in different orders.
      const hasOtherLayout = findDifference(seen.root, this.captureState().root) !== null;
      if (hasOtherLayout) return this.#compareIgnoringOrder(expected, actualAgain);
      return differenceOfSnapshots(expected, actualAgain);
    }

    // A codec that reverses its items restores the original in two rounds. One that writes the time does not.
    const swapsItems = isReordered(expectedAgain, expected) && equalBytes(this.#reencode(expectedAgain), expected);
    if (swapsItems) return this.#compareIgnoringOrder(expected, actual);

    this.#noteUncomparedData(seen);
    return null;
  }

  #noteUncomparedData(state: Capture): void {
    const owner = state.userClass ?? (this.#hasClosures(state) ? "closures" : undefined);
    if (owner === undefined) return;
    this.#subject.uncompared.add(
      `any private data of ${owner}, because the stateCodec writes other bytes for an equal state`,
    );
  }

  /** Two swapped fields look like two reordered items, unless JSON names them, so another order causes a warning. */
  #compareIgnoringOrder(expected: Bytes, actual: Bytes): Difference | null {
    const difference = differenceOfSnapshots(expected, actual);
    if (difference === null || !isReordered(expected, actual)) return difference;
    this.#subject.uncompared.add("the order within a snapshot, which a restore changes");
    return null;
  }

  /** A function that both copies share holds no data of either. */
  #hasClosures({ functions }: Capture): boolean {
    if (functions.length === 0) return false;
    const own = new Set(this.captureState().functions);
    return functions.some((one) => !own.has(one));
  }

  /** What `decode` drops from this copy's `snapshot`, unless the codec only reorders it, or writes other bytes each time. */
  #findLossInRestore(snapshot: Bytes): Difference | null {
    const again = this.#reencode(snapshot);
    const isHarmless = equalBytes(again, snapshot) || !equalBytes(this.replica.save(), snapshot);
    return isHarmless ? null : this.#compareIgnoringOrder(snapshot, again);
  }

  /** Decodes a snapshot, and encodes the result. */
  #reencode(snapshot: Bytes): Bytes {
    this.#scratch ??= new MachineReplica(this.#subject.machine);
    this.#scratch.restore(snapshot);
    return this.#scratch.save();
  }
}

/**
 * Compares two captures, and prefixes the path with `root`. Equal instances of a class may differ in their fields, as
 * two lists of Immutable.js do in their caches after a restore. With `skipsInstances`, such fields are only noted for a
 * warning.
 */
export function differenceOf(
  { ignoredFields }: Subject,
  root: string,
  expected: Capture,
  actual: Capture,
  skipsInstances: boolean,
): Difference | null {
  const skips: SkipsInstances = (one, other) => {
    // An object that both copies have belongs to a library, as a locale with its caches does.
    if (!skipsInstances) return one.source === other.source;
    const field = findDifference(one, other)?.path.match(/^.[^.[]*/);
    if (field) ignoredFields.add(one.kind + field[0]);
    return true;
  };
  const difference = findDifference(expected.root, actual.root, expected.userClass === undefined ? undefined : skips);
  return difference && { ...difference, path: root + difference.path };
}

function differenceOfSnapshots(expected: Bytes, actual: Bytes): Difference | null {
  const difference = findDifference(capture(readable(expected)).root, capture(readable(actual)).root);
  return difference && { ...difference, path: `snapshot${difference.path}` };
}

/** Calls `read` with the part of `state` that is compared. */
export function readView<A>({ view }: Subject, state: unknown, read: (seen: unknown) => A): A {
  try {
    return read(view === undefined ? state : view(state));
  } catch (cause) {
    throw new UnreadableState(
      `checkMachine cannot read ${view === undefined ? "the state" : "view(state)"}: ${cause}`,
      { cause },
    );
  }
}

/** The test's `view` or a getter has thrown, which says nothing about the replicas. */
export class UnreadableState extends Error {}

export function rootOf({ view }: Subject): string {
  return view === undefined ? "state" : "view(state)";
}
