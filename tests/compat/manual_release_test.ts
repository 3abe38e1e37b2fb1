// Runs the frozen manuals of the older releases.
import { importManuals } from "./manuals.ts";
import { PREVIOUS_RELEASE } from "./releases.ts";

await importManuals((commit) => commit !== PREVIOUS_RELEASE);
