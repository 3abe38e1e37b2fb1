export * from "npm:@socket.io/redis-adapter@8.3.0";
