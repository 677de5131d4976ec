// Socket.IO without an adapter, so a user's pages and connection have to reach one process.
// Every first request gets a session, also a handshake.
const { RedisStore } = require('connect-redis');
const express = require('express');
const session = require('express-session');
const { createClient } = require('redis');
const { Server } = require('socket.io');

async function main() {
  const client = await createClient({ url: `redis://${process.env.REDIS}` })
    .on('error', console.error)
    .connect();
  const sessions = session({ store: new RedisStore({ client }), secret: 'test', resave: false, saveUninitialized: true });
  const app = express().use(sessions);
  const io = new Server(app.listen(Number(process.env.PORT), process.env.HOST));
  io.engine.use(sessions);

  app.get('/', (req, res) => res.type('text').send(`${process.env.HOST}:${process.env.PORT} ${req.session.id}`));
  app.get('/polls', (req, res) => res.json(Object.values(io.engine.clients).map((c) => c.transport.writable)));
  app.post('/login', (req, res, next) => req.session.regenerate((err) => (err ? next(err) : res.end())));
  app.post('/notify', (req, res) => res.json(io.emit('notified', req.query.text)));
}

main();
