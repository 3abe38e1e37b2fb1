// The checks that catch the mutants of discovery pass on the unmodified source.
import { registerControls } from "./register.ts";

registerControls("deployments");
