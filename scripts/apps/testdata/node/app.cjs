// Express with sessions, a rate limit and a Socket.IO chat.
const { createAdapter } = require('@socket.io/redis-adapter');
const { RedisStore: SessionStore } = require('connect-redis');
const express = require('express');
const { rateLimit } = require('express-rate-limit');
const session = require('express-session');
const { RedisStore: LimitStore } = require('rate-limit-redis');
const { createClient } = require('redis');
const { Server } = require('socket.io');

async function main() {
  const [logins, cache, subscriber] = await Promise.all(
    [0, 1, 1].map((database) => createClient({ url: `redis://${process.env.REDIS}/${database}` }).connect()),
  );
  const sessions = session({ store: new SessionStore({ client: logins }), secret: 'test', resave: false, saveUninitialized: false });
  const limit = rateLimit({
    limit: 10,
    windowMs: 3600_000,
    keyGenerator: (req) => req.session.name,
    store: new LimitStore({ sendCommand: (...args) => cache.sendCommand(args) }),
  });

  const app = express().use(sessions, express.urlencoded());
  const io = new Server(app.listen(Number(process.env.PORT), process.env.HOST), { adapter: createAdapter(cache, subscriber) });
  io.engine.use(sessions);
  io.on('connection', (socket) => {
    socket.data.name = socket.request.session.name;
    socket.on('say', (text) => io.emit('said', socket.data.name, text));
  });

  app.post('/login', (req, res) => {
    req.session.name = req.body.name;
    res.json(req.session.name);
  });
  app.use((req, res, next) => (req.session.name ? next() : res.sendStatus(401)));
  app.post('/limited', limit, (req, res) => res.json(req.session.name));
  app.get('/online', async (req, res) => {
    const sockets = await io.fetchSockets();
    res.type('text').send(sockets.map((socket) => socket.data.name).sort().join());
  });
}

main();
