// Keeps the ids of storages for core/host/storage_ids.ts, adds them to messages, and warns of a peer that it ignores.
import type { NodeId } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import {
  afterMessage,
  afterStep,
  atStart,
  findMismatch,
  type KnownStorages,
  knowsAllMembers,
  MAX_LISTED_IDS,
  selectFor,
  type StorageIds,
} from "../../../core/host/storage_ids.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { formatIds, MAX_ITEM_LENGTH, newStorageId, parseIds } from "../storage/id_list.ts";
import type { HostFields } from "../storage/storage.ts";
import type { Warn } from "./settings.ts";

/** The fields that a host adds to each message. Hosts before 0.16.0 drop them, and send none. */
export interface Identity {
  readonly storageIds: string;
  readonly isRenewed?: boolean;
  /** Whether the cluster has switched to exact values. */
  readonly keepsValues?: boolean;
}

const MAX_LIST_LENGTH = MAX_LISTED_IDS * MAX_ITEM_LENGTH;

/** An upper bound for the JSON of an `Identity`. */
export const MAX_IDENTITY_BYTES: number = MAX_LIST_LENGTH +
  JSON.stringify({ storageIds: "", isRenewed: true, keepsValues: true }).length;

const OTHER_CLUSTER = "Otherwise another cluster sends to this node's address, so correct the addresses there.";

export function identityIn({ isRenewed, keepsValues, storageIds }: Readonly<Record<string, unknown>>): Identity {
  const isList = typeof storageIds === "string" && storageIds.length <= MAX_LIST_LENGTH;
  return { storageIds: isList ? storageIds : "", isRenewed: isRenewed === true, keepsValues: keepsValues === true };
}

export class Identities {
  /** The known ids, as the hard state stores them. Between healthy peers, every message has the same text. */
  text: string;
  /** Whether the id of the node's own storage is durable. No message leaves before that. */
  isOwnStored: boolean;
  /** See value_format.ts. */
  keepsValues: boolean;
  readonly #warn: Warn;
  /** The members whose storage this host has warned of. */
  readonly #reported = new Set<NodeId>();
  #known: KnownStorages;

  constructor(node: Node, { keepsValues, storageIds }: HostFields, warn: Warn) {
    const stored = parseIds(storageIds);
    this.keepsValues = keepsValues === true;
    this.#known = atStart(node, stored, newStorageId());
    this.#warn = warn;
    this.text = formatIds(this.#known.ids);
    this.isOwnStored = stored.has(node.id);
  }

  /** Adds this host's identity to the JSON of a message for the node `to`. */
  addTo(json: Partial<Record<keyof Identity, unknown>>, node: Node, to: NodeId): void {
    const { ids, isRenewed } = this.#known;
    json.storageIds = ids.size > MAX_LISTED_IDS ? formatIds(selectFor(ids, node, to)) : this.text;
    if (isRenewed) json.isRenewed = true;
    // The others learn it from their leader.
    if (this.keepsValues && node.role === "leader") json.keepsValues = true;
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
  learn(node: Node, message: PeerMessage, { keepsValues = false, storageIds }: Identity): void {
    this.keepsValues ||= keepsValues;
    if (storageIds !== this.text) this.#update(afterMessage(this.#known.ids, node, message, parseIds(storageIds)));
  }

  /** Call before the requests of a turn resume. */
  review(node: Node): void {
    this.keepsValues ||= knowsAllMembers(this.#known.ids, node);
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

/** The storage of node `id` is not the one that the other end knows. */
function describeMismatch(from: NodeId, id: NodeId): string {
  return `ignores node ${from}, because node ${id} had another storage before. If node ${id} was started on a wrong or ` +
    "empty storage, restart it on its own. If that storage is lost, remove the node with changeMembers, and add one " +
    `with a new id. ${OTHER_CLUSTER}`;
}
