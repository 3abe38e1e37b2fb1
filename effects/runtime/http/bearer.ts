// Formats bearer tokens (RFC 6750). Separate from `token.ts`, because browsers load this module.

/** Returns the `Authorization` header value for a token. Throws if it is invalid, since `Headers` would quote it. */
export function bearer(token: string): string {
  if (/[\r\n\0]/.test(`${token}`.trimEnd())) throw new TypeError("The token must be a single line of text.");
  return `Bearer ${toHeaderValue(token)}`;
}

/** Encodes a token as UTF-8 with one character per byte, as header values require. */
export function toHeaderValue(token: string): string {
  return String.fromCharCode(...new TextEncoder().encode(token));
}
