// An Express application that keeps its logins in Redis. It knows nothing of Rondel.
/// <reference path="session.d.ts" />
import { hostname } from "node:os";
import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import { createClient } from "redis";

const client = createClient({ url: process.env.REDIS_URL, pingInterval: 1000, socket: { connectTimeout: 2000 } });
client.on("error", console.error); // without a listener, the process exits when the server restarts
// Reconnect after 15 s without a reply to a ping.
const silence = setInterval(() => {
  if (!client.isReady) return;
  client.destroy();
  client.connect().catch(console.error);
}, 15000).unref();
client.on("ready", () => silence.refresh()).on("ping-interval", () => silence.refresh());
await client.connect();

const secret = /** @type {string} */ (process.env.SESSION_SECRET);
const app = express();
app.get("/health", (req, res) => res.send("ok\n"));
app.use(session({ store: new RedisStore({ client }), secret, resave: false, saveUninitialized: false }));

app.post("/login", express.urlencoded(), (req, res) => {
  req.session.user = req.body.user; // a real application checks a password first
  res.type("text").send(`Welcome, ${req.session.user}\n`);
});

app.get("/", (req, res) => {
  if (!req.session.user) return res.status(401).send("Please log in\n");
  res.type("text").send(`${req.session.user} is logged in at ${hostname()}\n`);
});

const server = app.listen(3000);
process.on("SIGTERM", () => server.close(() => process.exit()));
