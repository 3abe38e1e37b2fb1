// Remembers in `PATH.lock` that the file has had a write. A new file is one line break, and so is one that `echo > PATH` has
// emptied, so the file alone cannot show that its node has forgotten its votes.
//
// The trace only adds a refusal. If it is missing or cannot be written, the storage works as it does without one.
import { Buffer } from "node:buffer";
import { O } from "../../../core/fp_ts.ts";
import type { LockedFile } from "../../base/platform/open_lock.ts";

const TRACE = Buffer.from("The storage beside this lock file has had writes.\n");

export class WriteTrace {
  readonly #file: LockedFile | undefined;
  #isSet: boolean;
  /** Any other content is not ours to replace. */
  #isWritable: boolean;

  constructor(file: LockedFile | undefined) {
    const content = O.toUndefined(O.tryCatch(() => file?.read(TRACE.length + 1)));
    this.#file = file;
    this.#isSet = content !== undefined && TRACE.equals(content);
    this.#isWritable = this.#isSet || content?.length === 0;
  }

  get isSet(): boolean {
    return this.#isSet;
  }

  /** Call once a write is durable. */
  set(): void {
    if (this.#isSet || !this.#isWritable) return;
    this.#isSet = true;
    O.tryCatch(() => this.#file?.write(TRACE));
  }

  /** This is durable, so that no crash leaves the old trace beside a new file. */
  clear(): void {
    if (!this.#isSet) return;
    this.#isSet = false;
    O.tryCatch(() => this.#file?.clear());
  }
}
