// The checks that catch the mutants of the reducer pass on the unmodified source.
import { registerControls } from "./register.ts";

registerControls("protocol");
