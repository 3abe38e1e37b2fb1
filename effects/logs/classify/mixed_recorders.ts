// Recognizes the lines of several recorders under one prefix, as when the nodes of one program share a logger.
import type { NodeId } from "../../../core/entry.ts";
import { endsLikeRecordedHeader, RECORDED_STEP, recordedHeaderStart } from "../native/log_line.ts";
import type { SavedLine } from "../lines/saved_line.ts";
import { orNull } from "../../base/or_null.ts";

export class MixedRecorders {
  /** The first step of a node that the latest recorder of its source does not know. Null if there is none. */
  firstLine: number | null = null;
  /** By source, the nodes of its latest header and of the states since. */
  readonly #nodes = new Map<string, Set<NodeId>>();

  take({ interruption, line, source, text }: SavedLine): void {
    // A header may be lost here.
    if (interruption !== undefined) this.#nodes.clear();
    if (source === null) return;
    const header = endsLikeRecordedHeader(text) ? recordedHeaderStart(text) : -1;
    if (header >= 0) {
      this.#nodes.set(source, new Set(nodesIn(text.slice(header))));
      return;
    }
    const step = RECORDED_STEP.exec(text);
    const nodes = this.#nodes.get(source);
    if (step?.index !== 0 || nodes === undefined) return;
    if (step[0].endsWith('"state":{')) nodes.add(Number(step[1]));
    if (!nodes.has(Number(step[1]))) this.firstLine ??= line;
  }
}

function nodesIn(header: string): readonly NodeId[] | null {
  const idOf = (node: NodeId | { readonly id: NodeId }): NodeId => typeof node === "number" ? node : node.id;
  return orNull(() => JSON.parse(header).nodes.map(idOf));
}
