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
import { ArrayFields } from "./array_fields.ts";
import type { Warn } from "./settings.ts";
import type { WholeMessage } from "./shell_messages.ts";

/** The fields that a host adds to its messages. A network may drop them. */
export interface Identity {
  /** The id of each member's storage, as far as the sender knows them (`id_list.ts`). */
  readonly storageIds: string;
  /** See `KnownStorages`. */
  readonly isRenewed?: boolean;
  /** See array_fields.ts. */
  readonly keepsFields?: boolean;
}

const MAX_LIST_LENGTH = MAX_LISTED_IDS * MAX_ITEM_LENGTH;

/** An upper bound for the JSON of an `Identity`. */
export const MAX_IDENTITY_BYTES: number = MAX_LIST_LENGTH +
  JSON.stringify({ storageIds: "", isRenewed: true, keepsValues: true, keepsFields: false }).length;

const OTHER_CLUSTER = "Otherwise another cluster sends to this node's address, so correct the addresses there.";

export function identityIn({ isRenewed, keepsFields, storageIds }: Readonly<Record<string, unknown>>): Identity {
  const isList = typeof storageIds === "string" && storageIds.length <= MAX_LIST_LENGTH;
  return {
    storageIds: isList ? storageIds : "",
    isRenewed: isRenewed === true,
    keepsFields: typeof keepsFields === "boolean" ? keepsFields : undefined,
  };
}

export class Identities {
  /** The known ids, as the hard state stores them. Between healthy peers, every message has the same text. */
  text: string;
  /** Whether the id of the node's own storage is durable. No message leaves before that. */
  isOwnStored: boolean;
  readonly arrayFields: ArrayFields;
  readonly #warn: Warn;
  /** The members whose storage this host has warned of. */
  readonly #reported = new Set<NodeId>();
  #known: KnownStorages;

  constructor(node: Node, { keepsFields, storageIds }: HostFields, warn: Warn) {
    const stored = parseIds(storageIds);
    this.arrayFields = new ArrayFields(keepsFields === true);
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
    // Without this field from its leader, a host of 0.16.0 would write only plain JSON.
    if (node.role === "leader" && !this.arrayFields.areKept) json.keepsValues = true;
    const keepsFields = this.arrayFields.fieldFor(message);
    if (keepsFields !== undefined) json.keepsFields = keepsFields;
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
    this.arrayFields.review(after);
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
