export { default } from "npm:moment@2.31.0";
