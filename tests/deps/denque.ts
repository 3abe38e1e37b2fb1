export { default } from "npm:denque@2.1.0";
