/**
 * Matches certificates to node ids. `chain.ts` verifies their signatures.
 *
 * @module
 */
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import { dnsNames } from "./dns_names.ts";

/** The DNS subject alternative name that the certificate of node `id` must contain. */
export function certificateName(id: NodeId): string {
  return `node-${id}.raftfold`;
}

/** Whether a DER certificate has the exact name of node `id`. Wildcards and the subject's common name do not count. */
export function certifies(certificate: Bytes, id: NodeId): boolean {
  return dnsNames(certificate).includes(certificateName(id));
}
