// Snapshot transfer on an in-memory network. Like a TCP transfer, it takes time, can break and resumes.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { InstallSnapshot } from "../../../../core/message.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { SnapshotFile, SnapshotReceiver } from "../../storage/storage.ts";
import { decode, encode, readPeerMessage, writeMessage } from "../../../wire/mod.ts";
import { DEFAULT_LIMITS } from "../limits.ts";
import { UNACCEPTED_OFFERS } from "../unaccepted_offers.ts";
import type { MemoryLink, MemoryPeer, NetworkInternals } from "./memory_link.ts";

/** A snapshot to send, with its sender and link. */
export interface SnapshotTransfer {
  readonly from: MemoryPeer;
  readonly link: MemoryLink;
  readonly message: InstallSnapshot;
  readonly file: SnapshotFile;
}

/** How long the sender waits before it tries again. */
const RETRY_MS = 100;

type Outcome = { readonly type: "Arrived" | "Declined" } | { readonly type: "Broken"; readonly offset: number };

/** Sends a snapshot; resolves with whether all of it arrived. */
export async function sendSnapshotInMemory(
  network: NetworkInternals,
  transfer: SnapshotTransfer,
  signal: AbortSignal,
): Promise<boolean> {
  let furthest = -1;
  for (let failures = 0; !signal.aborted && failures < DEFAULT_LIMITS.snapshotAttempts;) {
    const outcome = await sendOnce(network, transfer, signal);
    if (outcome.type !== "Broken") return outcome.type === "Arrived";
    failures = outcome.offset > furthest ? 1 : failures + 1;
    furthest = Math.max(furthest, outcome.offset);
    await wait(RETRY_MS, network.clock, signal);
  }
  return false;
}

/** One attempt: offers the snapshot, streams it, and waits for the acknowledgment. */
async function sendOnce(network: NetworkInternals, transfer: SnapshotTransfer, signal: AbortSignal): Promise<Outcome> {
  const { from, link, message, file } = transfer;
  const target = O.toNullable(link.other);
  if (target === null || !passes(network, transfer, 0)) return { type: "Broken", offset: -1 };

  await target.finishing.get(from.id);
  await waitForLatency(network, transfer, signal);
  const copy = decode(encode(message, writeMessage), readPeerMessage);
  if (E.isLeft(copy) || copy.right.type !== "InstallSnapshot") return { type: "Declined" };
  const received = copy.right;
  if (target.closed) return { type: "Broken", offset: -1 };
  const accepted = orNull(() => target.handler.offerSnapshot(from.id, received, file.size));
  if (accepted === null) return { type: "Broken", offset: -1 };
  if (E.isLeft(accepted)) return { type: "Declined" };
  UNACCEPTED_OFFERS.delete(message);

  const receiver = accepted.right;
  const { offset } = receiver;
  if (!await stream(network, transfer, { target, receiver }, signal)) {
    receiver.pause();
    return { type: "Broken", offset };
  }

  const isComplete = await finish(target, transfer, receiver, received);
  await waitForLatency(network, transfer, signal);
  const isAcknowledged = !network.conditions.isCut(link.id, from.id) && !signal.aborted;
  return isComplete && isAcknowledged ? { type: "Arrived" } : { type: "Broken", offset };
}

/** The sender sees an exception in the receiver as a broken connection, as it would over TCP. */
function orNull<A>(work: () => A): A | null {
  try {
    return work();
  } catch {
    return null;
  }
}

interface Receiving {
  readonly target: MemoryPeer;
  readonly receiver: SnapshotReceiver;
}

/** Copies the rest of the file in chunks, at the link's bandwidth. Returns false if the connection broke. */
async function stream(
  network: NetworkInternals,
  transfer: SnapshotTransfer,
  { target, receiver }: Receiving,
  signal: AbortSignal,
): Promise<boolean> {
  const { from, link, file } = transfer;
  const buffer = new Uint8Array(DEFAULT_LIMITS.chunkBytes);
  for (let at = receiver.offset; at < file.size;) {
    if (typeof file.prefetch === "function" && !await file.prefetch(at).then(() => true, () => false)) return false;
    const length = orNull(() => file.read(buffer.subarray(0, Math.min(buffer.length, file.size - at)), at)) ?? 0;
    const { bytesPerMs = Infinity, snapshotBytesPerMs, snapshotBreaks } = network.conditions.of(from.id, link.id);
    await wait(length / Math.min(bytesPerMs, snapshotBytesPerMs), network.clock, signal);
    const breaks = snapshotBreaks > 0 && network.random.next() < snapshotBreaks;
    const isConnected = O.toNullable(link.other) === target && !target.closed && passes(network, transfer, at);
    if (length === 0 || breaks || signal.aborted || !isConnected) return false;
    const written = orNull(() => {
      receiver.write(buffer.slice(0, length));
      return true;
    });
    if (written === null) return false;
    at += length;
  }
  return !signal.aborted;
}

async function finish(
  target: MemoryPeer,
  { from }: SnapshotTransfer,
  receiver: SnapshotReceiver,
  message: InstallSnapshot,
): Promise<boolean> {
  const finishing = receiver.finish();
  const quiet = finishing.then(() => {}, () => {});
  target.finishing.set(from.id, quiet);
  try {
    const finished = await finishing;
    if (E.isRight(finished) && !target.closed) target.handler.snapshotReceived(from.id, message);
    return E.isRight(finished) && !target.closed;
  } catch {
    return false;
  } finally {
    if (target.finishing.get(from.id) === quiet) target.finishing.delete(from.id);
  }
}

function passes(network: NetworkInternals, { from, link }: SnapshotTransfer, offset: number): boolean {
  return network.passes(from.id, link.id, { type: "SnapshotChunk", offset }) &&
    !network.conditions.isCut(link.id, from.id);
}

function waitForLatency(
  network: NetworkInternals,
  { from, link }: SnapshotTransfer,
  signal: AbortSignal,
): Promise<void> {
  return wait(network.conditions.of(from.id, link.id).maxDelayMs, network.clock, signal);
}
