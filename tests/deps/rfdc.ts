export { default } from "npm:rfdc@1.4.1";
