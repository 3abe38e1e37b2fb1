/**
 * A storage for `startHost` in one file, for Deno, Node and Bun. It is separate from `/host`, which also runs in browsers.
 *
 * {@linkcode openFileStorage} opens it, and `docs/guides/own-host.md` shows how to use it.
 *
 * @module
 */
export { openFileStorage } from "./open.ts";
