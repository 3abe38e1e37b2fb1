// The simulator or the model checker catches every mutant of the reducer.
import { registerTests } from "./register.ts";

registerTests("protocol");
