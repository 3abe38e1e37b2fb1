// Types that programs derive from the functions of 0.11.0. This file is only type-checked.
import type { recordLog } from "../../../../effects/replay/message_log/mod.ts";

type RecordingOptions = NonNullable<Parameters<typeof recordLog>[0]>;

/** An interface cannot extend a union. A program may also own a name that a later release uses for an option. */
export interface OwnRecordingOptions extends RecordingOptions {
  readonly numbered?: string;
}
