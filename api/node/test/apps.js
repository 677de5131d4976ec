// The same small shop in both frameworks. Each function returns where it listens, and its end.
import express from 'express';
import expressSession from 'express-session';
import Fastify from 'fastify';
import cookie from '@fastify/cookie';
import fastifySession from '@fastify/session';
import { RondelStore as ExpressStore } from '../express.js';
import { RondelStore as FastifyStore } from '../fastify.js';

const secret = 'a secret of more than thirty-two characters';

export async function startExpress(options) {
  const store = new ExpressStore(options);
  const app = express();
  app.use(expressSession({ store, secret, resave: false, saveUninitialized: false, cookie: { maxAge: 60000 } }));
  app.get('/set/:name/:value', (req, res) => {
    req.session[req.params.name] = req.params.value;
    res.json(req.session);
  });
  app.get('/remove/:name', (req, res) => {
    delete req.session[req.params.name];
    res.json(req.session);
  });
  app.get('/login', (req, res, next) => req.session.regenerate((error) => {
    if (error) return next(error);
    req.session.user = 'ann';
    res.json(req.session);
  }));
  app.get('/logout', (req, res, next) => req.session.destroy((error) => (error ? next(error) : res.json({}))));
  app.get('/visit', async (req, res) => res.json([await store.increment(req, 'visits'), await store.append(req, 'log', 'x')]));
  app.get('/', (req, res) => res.json(req.session));
  app.use((error, _req, res, _next) => res.status(500).json(error.message));
  const server = await new Promise((resolve) => {
    const s = app.listen(0, '127.0.0.1', () => resolve(s));
  });
  return { port: server.address().port, store, close: () => { server.closeAllConnections(); server.close(); store.close(); } };
}

export async function startFastify(options, plugin = fastifySession) {
  const store = new FastifyStore(options);
  const app = Fastify();
  await app.register(cookie);
  await app.register(plugin, { store, secret, saveUninitialized: false, cookie: { secure: false, maxAge: 60000 } });
  app.get('/set/:name/:value', async (req) => {
    req.session[req.params.name] = req.params.value;
    return req.session;
  });
  app.get('/remove/:name', async (req) => {
    delete req.session[req.params.name];
    return req.session;
  });
  app.get('/login', async (req) => {
    await req.session.regenerate();
    req.session.user = 'ann';
    return req.session;
  });
  app.get('/logout', async (req) => {
    await req.session.destroy();
    return {};
  });
  app.get('/visit', async (req) => [await store.increment(req, 'visits'), await store.append(req, 'log', 'x')]);
  app.get('/', async (req) => req.session);
  await app.listen({ port: 0, host: '127.0.0.1' });
  return { port: app.server.address().port, store, close: () => { app.server.closeAllConnections(); store.close(); return app.close(); } };
}
