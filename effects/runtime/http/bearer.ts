// Formats bearer tokens (RFC 6750). Separate from `token.ts`, because browsers load this module.

/** Returns the `Authorization` header value for a token. */
export function bearer(token: string): string {
  return `Bearer ${toHeaderValue(token)}`;
}

/** Encodes a token as UTF-8 with one character per byte, as header values require. */
export function toHeaderValue(token: string): string {
  return String.fromCharCode(...new TextEncoder().encode(token));
}
