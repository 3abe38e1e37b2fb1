export * from "npm:socket.io@4.8.4";
