// An Express application that keeps its logins in Redis. It knows nothing of Rondel.
/// <reference path="session.d.ts" />
import { hostname } from "node:os";
import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import { createClient } from "redis";

// Without a listener for errors, the process exits when its Redis restarts.
const client = createClient({ url: process.env.REDIS_URL }).on("error", (error) => console.error(`Redis: ${error.message}`));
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
