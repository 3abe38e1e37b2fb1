// The tuned set-up of `bench --bundled`: a single file, V8 flags and a pre-touched heap. V8 resolves an imported function at every
// call, which costs the reducer about a tenth of its time.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { bundle } from "../../../effects/debugger/viewer/bundle.ts";
import { BadInput } from "../../../effects/base/input/bad_input.ts";

/** More inlining, and a large young generation that is collected on one thread. */
export const TUNED_V8_FLAGS: readonly string[] = [
  "--max-inlined-bytecode-size-cumulative=3000",
  "--no-lazy-feedback-allocation",
  "--no-allocation-site-pretenuring",
  "--no-parallel-scavenge",
  "--min-semi-space-size=128",
  "--max-semi-space-size=128",
  "--initial-old-space-size=256",
  "--max-valid-polymorphic-map-count=5",
];

/** Imports the workloads as a single file. */
export const bundledWorkloads: TaskEither<BadInput, typeof import("./workloads.ts")> = TE.tryCatch(
  async () => {
    const here = new URL("./", import.meta.url);
    const text = await bundle(here, `${here}workloads.ts`);
    return await import(`data:text/javascript,${encodeURIComponent(text)}`);
  },
  (error) => new BadInput(`Running the workloads unbundled, which is slower. ${String(error)}`),
);

/** Allocates 320 MB, so that the page faults of both 128 MB semi-spaces happen before the timed part. */
export function touchYoungHeap(): void {
  for (let i = 0; i < 5_000; i++) new Array<number>(8_192).fill(i);
}
