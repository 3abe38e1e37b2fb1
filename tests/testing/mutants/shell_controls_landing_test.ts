// The checks that catch the mutants of the shell pass on the unmodified source.
import { registerControls } from "./register.ts";

registerControls("shell");
