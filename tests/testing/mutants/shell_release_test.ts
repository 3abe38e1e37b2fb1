// The simulator or a test catches every mutant of the shell.
import { registerMutants } from "./register.ts";

registerMutants("shell");
