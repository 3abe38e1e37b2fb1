export * from "npm:@keyv/redis@6.1.0";
export { default } from "npm:@keyv/redis@6.1.0";
