// The invariants that can be checked at a single moment. They use the nodes' disks, and not what the nodes believe.
import * as E from "fp-ts/lib/Either.js";
import { changeConfiguration } from "../../../../../core/conf_change.ts";
import { decodeConfChange } from "../../../../../core/conf_change_bytes.ts";
import { isConfChange } from "../../../../../core/entry.ts";
import type { Message } from "../../../../../core/message.ts";
import type { Leader, Node } from "../../../../../core/node.ts";
import type { Clock } from "../../../../../effects/base/clock/clock.ts";
import type { Layout } from "../paged_counter.ts";
import type { Member } from "./member.ts";

export const KEEPS_DATA = "A node deletes only what it or a peer can replace";
export const CATCHES_UP = "A node with the room that it asked for catches up";
export const COSTS_LITTLE = "A follower without room costs its peers little";
export const KEEPS_QUORUM = "No change makes the quorum need a voter without room";
export const FITS_SHRUNK = "A follower without room catches up once the state has shrunk";
export const ALLOWS_CHANGES = "A change among voters with room is not refused";

/** How old a peer's offer or report may be to count as proof. */
const PROOF_MS = 6_000;

/** How long a leader may take to learn that a running peer has lost its room. */
const REPORT_MS = 2_500;

export class Invariants {
  readonly violations: string[] = [];
  readonly #clock: Clock;
  readonly #members: () => readonly Member[];
  readonly #layout: Layout;
  /** The newest state or snapshot that each member had at the last check. */
  readonly #newest = new Map<Member, { readonly index: number; readonly isFile: boolean }>();
  readonly #hadRoomAt = new Map<Member, number>();
  readonly #ranAt = new Map<Member, number>();

  constructor(clock: Clock, members: () => readonly Member[], layout: Layout) {
    this.#clock = clock;
    this.#members = members;
    this.#layout = layout;
  }

  expect(holds: boolean, invariant: string, detail: string): void {
    if (!holds) this.violations.push(`${invariant}: ${detail}, at ${Math.round(this.#clock.now())} ms.`);
  }

  diskChanged(member: Member): void {
    const { fileIndex, stateIndex } = member;
    const before = this.#newest.get(member);
    const index = Math.max(fileIndex, stateIndex);
    this.#newest.set(member, { index, isFile: fileIndex > stateIndex });
    if (before === undefined || index >= before.index) return;
    const since = this.#clock.now() - PROOF_MS;
    const wasOffered = member.offers.some((offer) => offer.index >= before.index && offer.at >= since);
    // Only a running node gets reports, and it uses them only to delete its state.
    const wasReported = !before.isFile && member.node !== undefined &&
      this.#members().some((peer) => peer.stateIndex >= before.index && (this.#ranAt.get(peer) ?? 0) >= since);
    this.expect(wasOffered || wasReported, KEEPS_DATA, `node ${member.id} deleted index ${before.index}`);
  }

  stepped(member: Member, message: Message, after: Node): void {
    this.#ranAt.set(member, this.#clock.now());
    if (message.type === "Tick" && this.#hasRoom(member)) {
      this.#hadRoomAt.set(member, this.#clock.now());
    }
    if (message.type !== "Propose" || after.role !== "leader") return;
    for (const entry of message.entries.filter(isConfChange)) {
      const change = decodeConfChange(entry);
      const changed = E.isRight(change) ? changeConfiguration(after.configuration, change.right) : change;
      if (E.isLeft(changed) || `${changed.right.configuration.voters}` === `${after.configuration.voters}`) continue;
      const { voters } = changed.right.configuration;
      const stranded = this.#members().filter((one) => voters.includes(one.id) && this.#isStranded(one, after));
      const ids = stranded.map(({ id }) => id);
      this.expect(2 * ids.length < voters.length, KEEPS_QUORUM, `the voters ${voters} need ${ids}`);
    }
  }

  /** Call between transfers. A complete snapshot that a running node has ignored takes the room of the next. */
  checkLeftovers({ id, ignoredFiles, node }: Member): void {
    this.expect(node === undefined || ignoredFiles.length === 0, CATCHES_UP, `node ${id} keeps ${ignoredFiles}`);
  }

  /** Call when a member starts. A leader cannot rely on the room that the former process had. */
  started(member: Member): void {
    this.#hadRoomAt.delete(member);
  }

  #hasRoom({ freeBytes, store }: Member): boolean {
    return freeBytes >= (store === "memory" ? this.#layout.snapshotBytes : this.#layout.stateBytes);
  }

  /** Whether a member with little room has yet to receive or to load a snapshot. */
  #isStranded(member: Member, leader: Leader): boolean {
    const compacted = leader.log.snapshot.index;
    const since = this.#clock.now() - REPORT_MS;
    const log = member.reducer?.log;
    const needsSnapshot = log === undefined || log.lastIndex < compacted ||
      (member.machine?.stored.index ?? 0) < log.snapshot.index;
    const isTight = !this.#hasRoom(member) && (this.#hadRoomAt.get(member) ?? -Infinity) < since;
    return needsSnapshot && isTight;
  }
}
