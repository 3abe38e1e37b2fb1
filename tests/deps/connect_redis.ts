export * from "npm:connect-redis@11.0.0";
