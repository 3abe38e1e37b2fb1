// Runs the frozen manual of the previous release. `.ci/run` checks the types of all frozen manuals.
import { importManuals } from "./manuals.ts";
import { PREVIOUS_RELEASE } from "./releases.ts";

await importManuals((commit) => commit === PREVIOUS_RELEASE);
