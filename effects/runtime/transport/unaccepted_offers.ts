// Distinguishes a snapshot transfer that is in progress from one that its receiver has yet to accept.
import type { InstallSnapshot } from "../../../core/message.ts";

/**
 * The messages of the snapshot transfers that their receivers have not accepted yet. Only the built-in transports
 * maintain this set, because `sendSnapshot` reports nothing before the end of a transfer. With any other transport, a
 * transfer counts as accepted until it fails.
 */
export const UNACCEPTED_OFFERS: WeakSet<InstallSnapshot> = new WeakSet();
