// Express with Passport, or Fastify, as the argument says.
const { existsSync, writeFileSync } = require('node:fs');
const { createRequire } = require('node:module');
const { setTimeout: sleep } = require('node:timers/promises');
const { promisify } = require('node:util');

const installed = createRequire(`${process.env.INSTALLED}/`);
const { PORT, SITE, STORE, TIMEOUT } = process.env;
const store = STORE === 'rondel' ? new (installed('rondel-sessions').RondelStore)({ timeout: TIMEOUT * 1000 }) : undefined;
const options = { store, secret: SITE, resave: false, saveUninitialized: false, cookie: { sameSite: 'strict', secure: false, maxAge: 3600000 } };

/** Serves the pages that are the same in both frameworks. */
async function serve(request, user) {
  const { params: { page }, query, session } = request;
  const cart = session?.cart ?? null;
  if (page === 'add') session.cart = query.item;
  if (page === 'count') return store ? store.increment(request, 'n') : (session.n = (session.n ?? 0) + 1);
  if (page !== 'submit' && page !== 'slow') return { user: user ?? null, cart };
  writeFileSync(query.gate, '');
  while (existsSync(query.gate)) await sleep(10);
  session.cart = 'used';
  return cart;
}

function startExpress() {
  const [express, passport] = [installed('express'), installed('passport')];
  passport.serializeUser((user, done) => done(null, user));
  passport.deserializeUser((user, done) => done(null, user));
  express().use(express.urlencoded(), installed('express-session')(options), passport.session()).all('/:page', async (req, res) => {
    if (req.params.page === 'login') await promisify(req.login).call(req, { id: 1, username: req.body.user });
    if (req.params.page === 'logout') await promisify(req.logout).call(req);
    res.json(await serve(req, req.user?.username));
  }).listen(PORT, '127.0.0.1');
}

function startFastify() {
  const app = installed('fastify')().register(installed('@fastify/cookie')).register(installed('@fastify/session'), options);
  app.addContentTypeParser('*', { parseAs: 'string' }, async (_, text) => new URLSearchParams(text));
  app.all('/:page', async (req) => {
    if (req.params.page === 'login') {
      await req.session.regenerate();
      req.session.user = req.body.get('user');
      store?.setPrincipal(req, req.session.user);
    }
    if (req.params.page === 'logout') await req.session.destroy();
    return JSON.stringify(await serve(req, req.session?.user));
  }).listen({ port: PORT, host: '127.0.0.1' });
}

({ express: startExpress, fastify: startFastify })[process.argv[2]]();
