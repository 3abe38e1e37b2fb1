export * from "npm:rate-limiter-flexible@11.6.2";
export { default } from "npm:rate-limiter-flexible@11.6.2";
