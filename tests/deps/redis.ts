export * from "npm:redis@6.4.0";
