export * from "npm:ioredis@6.2.0";
export { default } from "npm:ioredis@6.2.0";
