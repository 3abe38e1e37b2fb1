// The simulator, the model checker or a test catches every mutant of the reducer.
import { registerMutants } from "./register.ts";

registerMutants("protocol");
