export * from "npm:cache-manager@7.2.9";
