export * from "npm:redlock@4.2.0";
export { default } from "npm:redlock@4.2.0";
