// The HTTP format of several commands or queries in one request. It uses the same paths as single requests, so that a
// proxy's rules for `propose` and `read` also cover batches.
//
// ```text
// POST propose?batch=true                              header Idempotency-Key: item N gets the key "KEY.N"
// POST propose?batch=true&session=new                  the same, and opens a session for later batches
// POST propose?batch=true&session=S&acknowledged=A     item N is command A + N of session S
// POST read?batch=true
//
// body       items of: tag (4) · length (4) · bytes, with little-endian integers
// request    the tag is the item's number N, from 1 to 256, and the bytes are the command or query
// response   one item for each item of the request, then the name of the new session if one was opened.
//            The tag is an HTTP status, and the bytes are the body that a single request would get.
// ```
import type { Bytes } from "../../../core/entry.ts";

/** One request or response in a batch. */
export interface BatchItem {
  readonly tag: number;
  readonly bytes: Bytes;
}

/** Well below the number of replies that a session caches. */
export const MAX_BATCH_ITEMS = 256;

/** The tag of a result that was left out to bound the size of the response. The client asks for it again. */
export const DEFERRED = 0;

const ITEM_HEADER_BYTES = 8;

export function encodeBatch(items: readonly BatchItem[]): Bytes {
  const body = new Uint8Array(items.reduce((sum, { bytes }) => sum + ITEM_HEADER_BYTES + bytes.length, 0));
  const view = new DataView(body.buffer);
  let at = 0;
  for (const { bytes, tag } of items) {
    view.setUint32(at, tag, true);
    view.setUint32(at + 4, bytes.length, true);
    body.set(bytes, at + ITEM_HEADER_BYTES);
    at += ITEM_HEADER_BYTES + bytes.length;
  }
  return body;
}

/** Returns views into `body`, or null if it is malformed or has more than `maxItems` items. */
export function decodeBatch(body: Bytes, maxItems: number): readonly BatchItem[] | null {
  const view = new DataView(body.buffer, body.byteOffset, body.length);
  const items: BatchItem[] = [];
  for (let at = 0; at < body.length;) {
    const start = at + ITEM_HEADER_BYTES;
    if (start > body.length || items.length === maxItems) return null;
    const end = start + view.getUint32(at + 4, true);
    if (end > body.length) return null;
    items.push({ tag: view.getUint32(at, true), bytes: body.subarray(start, end) });
    at = end;
  }
  return items;
}
