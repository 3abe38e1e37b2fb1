export { default } from "npm:express@5.3.0";
