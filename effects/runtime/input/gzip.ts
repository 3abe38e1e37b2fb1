// Detects gzip by content, since file extensions are unreliable.

/** Whether a file that begins with `head` is compressed with gzip (RFC 1952 §2.3.1). */
export function isGzip(head: Uint8Array): boolean {
  return head[0] === 0x1f && head[1] === 0x8b;
}
