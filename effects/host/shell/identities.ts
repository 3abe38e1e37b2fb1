// Keeps the ids of storages for core/host/storage_ids.ts, adds them to messages, and warns of a peer that it ignores.
import type { NodeId } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import {
  afterMessage,
  afterStep,
  atStart,
  findMismatch,
  type KnownStorages,
  MAX_LISTED_IDS,
  selectFor,
  type StorageIds,
} from "../../../core/host/storage_ids.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { formatIds, MAX_ITEM_LENGTH, newStorageId, parseIds } from "../storage/id_list.ts";
import type { HostFields } from "../storage/storage.ts";
import type { Warn } from "./settings.ts";
import type { WholeMessage } from "./shell_messages.ts";

/** The fields that a host adds to its messages. A network may drop them. */
export interface Identity {
  /** The id of each member's storage, as far as the sender knows them (`id_list.ts`). */
  readonly storageIds: string;
  /** See `KnownStorages`. */
  readonly isRenewed?: boolean;
}

const MAX_LIST_LENGTH = MAX_LISTED_IDS * MAX_ITEM_LENGTH;

/** An upper bound for the JSON of an `Identity`. */
export const MAX_IDENTITY_BYTES: number = MAX_LIST_LENGTH +
  JSON.stringify({ storageIds: "", isRenewed: true, keepsFields: true }).length;

const OTHER_CLUSTER = "Otherwise another cluster sends to this node's address, so correct the addresses there.";

export function identityIn({ isRenewed, storageIds }: Readonly<Record<string, unknown>>): Identity {
  const isList = typeof storageIds === "string" && storageIds.length <= MAX_LIST_LENGTH;
  return {
    storageIds: isList ? storageIds : "",
    isRenewed: isRenewed === true,
  };
}

export class Identities {
  /** The known ids, as the hard state stores them. Between healthy peers, every message has the same text. */
  text: string;
  /** Whether the id of the node's own storage is durable. No message leaves before that. */
  isOwnStored: boolean;
  readonly #warn: Warn;
  /** The members whose storage this host has warned of. */
  readonly #reported = new Set<NodeId>();
  #known: KnownStorages;

  constructor(node: Node, { storageIds }: HostFields, warn: Warn) {
    const stored = parseIds(storageIds);
    this.#known = atStart(node, stored, newStorageId());
    this.#warn = warn;
    this.text = formatIds(this.#known.ids);
    this.isOwnStored = stored.has(node.id);
  }

  /** Adds this host's identity to the JSON of `message`. */
  addTo(json: Record<string, unknown>, node: Node, message: WholeMessage): void {
    const { ids, isRenewed } = this.#known;
    json.storageIds = ids.size > MAX_LISTED_IDS ? formatIds(selectFor(ids, node, message.to)) : this.text;
    if (isRenewed) json.isRenewed = true;
    if (announcesFields(message)) json.keepsFields = true;
  }

  /** Whether `node` may handle a message from the node `from`. Warns once for each storage that differs. */
  admits(node: Node, from: NodeId, { isRenewed = false, storageIds }: Identity): boolean {
    if (storageIds === this.text) return true;
    const mismatch = findMismatch(node, this.#known, from, { ids: parseIds(storageIds), isRenewed });
    if (O.isNone(mismatch)) return true;
    const id = mismatch.value === "Sender" ? from : node.id;
    if (!this.#reported.has(id)) this.#warn(describeMismatch(from, id));
    this.#reported.add(id);
    return false;
  }

  /** Call after `node` has handled the message. */
  learn(node: Node, message: PeerMessage, { storageIds }: Identity): void {
    if (storageIds !== this.text) this.#update(afterMessage(this.#known.ids, node, message, parseIds(storageIds)));
  }

  stepped(before: Node, after: Node): void {
    this.#update(afterStep(this.#known.ids, before, after));
  }

  #update(ids: StorageIds): void {
    if (ids === this.#known.ids) return;
    this.#known = { ...this.#known, ids };
    this.text = formatIds(ids);
  }
}

/** A host of 0.17.0 refuses arrays with named fields until such a message has `keepsFields`. The others stay short. */
function announcesFields(message: WholeMessage): boolean {
  if (message.type === "Append") return message.prev.index === 0;
  return message.type.startsWith("Heartbeat") || message.type.startsWith("RequestVote");
}

/** The storage of node `id` is not the one that the other end knows. */
function describeMismatch(from: NodeId, id: NodeId): string {
  return `ignores node ${from}, because node ${id} had another storage before. If node ${id} was started on a wrong or ` +
    "empty storage, restart it on its own. If that storage is lost, remove the node with changeMembers, and add one " +
    `with a new id. ${OTHER_CLUSTER}`;
}
