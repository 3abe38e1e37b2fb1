/**
 * The client-facing addresses of a node.
 *
 * @module
 */
import type { Address } from "../../storage/storage.ts";

/** A node's client-facing addresses by protocol name, such as `resp` or `http`. */
export type ClientAddresses = Readonly<Record<string, Address>>;
