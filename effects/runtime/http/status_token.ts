// A hash of a token, which opens only the routes that show a node's status. raftfold sends it wherever the token itself
// would cross the network in clear text, because a token may permit backups. The status page computes the same hash.
import { createHash } from "node:crypto";

/** It keeps the hash from matching one of the same token that was made for another purpose. */
export const STATUS_TOKEN_PREFIX = "raftfold status ";

export function statusToken(token: string): string {
  return createHash("sha256").update(`${STATUS_TOKEN_PREFIX}${token}`).digest("hex");
}
