// Mutants of the option `maxMessageBytes` of `startHost`: one for each rule of its protocol.
import type { Mutant } from "../mutant.ts";
import { caughtBy } from "./host.ts";

export const HOST_PARTS: readonly Mutant[] = [
  {
    name: "parts-ignore-escapes",
    description: "PART-1. A backslash counts as one byte.",
    file: "core/host/parts/sizes.ts",
    find: " || unit === BACKSLASH",
    replace: "",
    ...caughtBy("parts, PART-1", "parts_test.ts"),
  },
  {
    name: "parts-reorder-messages",
    description: "PART-2. A later message overtakes those that wait.",
    file: "core/host/parts/sender.ts",
    find: "[...state.waiting, input.json]",
    replace: "[input.json, ...state.waiting]",
    ...caughtBy("parts, PART-1", "parts_test.ts"),
  },
  {
    name: "parts-fixed-window",
    description: "PART-3. The window starts at its maximum, so parts starve the heartbeats.",
    file: "core/host/parts/sender.ts",
    find: "INITIAL_WINDOW = 2",
    replace: "INITIAL_WINDOW = 32",
    ...caughtBy("parts, PART-3", "parts_landing_test.ts"),
  },
  {
    name: "parts-fixed-timer",
    description: "PART-4. A part is repeated after two ticks, however slow the link is.",
    file: "core/host/parts/sender.ts",
    find: "1.5 + 1.5 * delay",
    replace: "2",
    ...caughtBy("parts, PART-3", "parts_landing_test.ts"),
  },
  {
    name: "parts-hide-restart",
    description: "PART-5. A receiver acknowledges parts of a transfer that it can never complete.",
    file: "core/host/parts/receiver.ts",
    find: "lengthOf(runs) < acknowledged",
    replace: "false",
    ...caughtBy("parts, PART-5", "parts_test.ts"),
  },
  {
    name: "parts-unbounded-text",
    description: "PART-6. A receiver keeps any amount of text.",
    file: "core/host/parts/receiver.ts",
    find: " || total > MAX_TRANSFER_LENGTH",
    replace: "",
    ...caughtBy("parts, PART-6", "parts_test.ts"),
  },
  {
    name: "parts-repeat-batch",
    description: "PART-7. A batch is repeated while its parts travel.",
    file: "core/host/forwarding/repeat.ts",
    find: "isInParts ? 0 : ",
    replace: "",
    ...caughtBy("parts, PART-7", "parts_landing_test.ts"),
  },
];
