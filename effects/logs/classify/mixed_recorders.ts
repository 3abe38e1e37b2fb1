// Detects that several `recordLog` instances write under one prefix, as when the nodes of one program share a logger.
// Lines without numbers cannot be assigned to their recorders in that case.
//
// A recorder introduces each of its nodes in its header or in a state line. So a step of any other node from the same
// source (the process or container that the prefix names) must come from a second recorder.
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
    // The lost lines may include a header, which would have introduced other nodes.
    if (interruption !== undefined) this.#nodes.clear();
    if (source === null) return;

    const headerStart = endsLikeRecordedHeader(text) ? recordedHeaderStart(text) : -1;
    if (headerStart >= 0) {
      this.#nodes.set(source, new Set(nodesIn(text.slice(headerStart))));
      return;
    }

    const step = RECORDED_STEP.exec(text);
    const knownNodes = this.#nodes.get(source);
    if (step?.index !== 0 || knownNodes === undefined) return;
    const node = Number(step[1]);
    const isStateLine = step[0].endsWith('"state":{');
    if (isStateLine) knownNodes.add(node);
    else if (!knownNodes.has(node)) this.firstLine ??= line;
  }
}

/** The ids that a header lists, or null if it is malformed. */
function nodesIn(header: string): readonly NodeId[] | null {
  const idOf = (node: NodeId | { readonly id: NodeId }): NodeId => typeof node === "number" ? node : node.id;
  return orNull(() => JSON.parse(header).nodes.map(idOf));
}
