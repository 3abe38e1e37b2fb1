// `/backup`: an online snapshot that includes every write acknowledged before the request.
//
// `Content-Length` and the file's checksums expose a truncated download. `timeoutMs` limits the wait for the
// leader, not the snapshot or the transfer.
import * as E from "fp-ts/lib/Either.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { readOptions } from "../http/request_options.ts";
import type { HttpProblem } from "../http/http_problem.ts";
import { parseQuery } from "../http/query_string.ts";
import { streamReply } from "../http/reply.ts";
import { MAY_STREAM } from "../node/replica/snapshots.ts";
import type { SnapshotFile } from "../storage/storage.ts";
import { callNode, type NodeCall } from "./service.ts";

const CHUNK_BYTES = 262_144;
const STREAMED = { [MAY_STREAM]: true };

export function getBackup(call: NodeCall): TE.TaskEither<HttpProblem, Response> {
  const options = E.flatMap(parseQuery(call.query, ["timeoutMs"]), (parameters) => readOptions(call, parameters));
  if (E.isLeft(options)) return TE.left(options.left);
  // HEAD takes no snapshot, so its response has no Content-Length.
  if (call.request.method === "HEAD") {
    return TE.right(streamReply(new ReadableStream({ start: (controller) => controller.close() }), {}));
  }
  const { timeoutMs } = options.right;
  return callNode(call, "read", (node) => node.backup({ timeoutMs, ...STREAMED }), (file) => E.right(fileReply(file)));
}

function fileReply(file: SnapshotFile): Response {
  const { size, snapshot: { term, index } } = file;
  return streamReply(streamOf(file), {
    "content-length": String(size),
    "content-disposition": `attachment; filename="raftfold-${term}-${index}.backup"`,
  });
}

/** Streams a file with backpressure. Closes it at the end or when the client disconnects. */
function streamOf(file: SnapshotFile): ReadableStream<Uint8Array<ArrayBuffer>> {
  let at = 0;
  return new ReadableStream({
    async pull(controller) {
      try {
        if (typeof file.prefetch === "function") await file.prefetch(at);
        const chunk = new Uint8Array(Math.min(CHUNK_BYTES, file.size - at));
        const length = chunk.length === 0 ? 0 : file.read(chunk, at);
        if (length === 0 && at < file.size) throw new Error("Cannot send the backup: the snapshot file is truncated.");
        at += length;
        if (length > 0) controller.enqueue(length < chunk.length ? chunk.subarray(0, length) : chunk);
        if (at === file.size) {
          file.close();
          controller.close();
        }
      } catch (error) {
        file.close();
        controller.error(error);
      }
    },
    cancel: () => file.close(),
  }, { highWaterMark: 0 });
}
