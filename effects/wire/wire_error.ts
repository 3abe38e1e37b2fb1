// The error type of the binary codec.

/** Malformed input or an unencodable value. {@linkcode decode} catches it and returns it on the left. */
export class WireError extends Error {
  constructor(message: string) {
    super(message);
    this.name = "WireError";
  }
}
