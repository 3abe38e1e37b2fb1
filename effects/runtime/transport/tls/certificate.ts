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

/** The name in a certificate that all members share, for clusters that assign node ids at run time. */
export const SHARED_CERTIFICATE_NAME = "member.raftfold";

/** Whether a DER certificate has the name of node `id` or the shared name. Wildcards and the common name do not count. */
export function certifies(certificate: Bytes, id: NodeId): boolean {
  return dnsNames(certificate).some((name) => name === certificateName(id) || name === SHARED_CERTIFICATE_NAME);
}
