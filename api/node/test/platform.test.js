// Runs each scenario with the framework's MemoryStore and with ours, with and without the proxy.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import fastifyCookie from '@fastify/cookie';
import fastifySession from '@fastify/session';
import express from 'express';
import expressSession from 'express-session';
import Fastify from 'fastify';
import fastifySession110 from 'fastify-session-11.0';
import fastifySession111 from 'fastify-session-11.1';
import { RondelStore as ExpressStore } from '../express.js';
import { RondelStore as FastifyStore } from '../fastify.js';

const released = await import(`${process.env.RELEASED_CLIENTS}/node/store.js`);

const HOUR = 3600000;
const METADATA = '__fastifySessionMetadata'; // random and read-only
const call = (req, method) => new Promise((resolve, reject) => req.session[method]((error) => (error ? reject(error) : resolve())));
const set = (entries) => (req) => void Object.assign(req.session, entries);
const setCookie = (fields) => (req) => void Object.assign(req.session.cookie, fields);
const login = set({ user: 'ada' });
const show = (req) => ({ ...req.session, cookie: undefined, [METADATA]: undefined });
const hours = ({ session: { cookie } }) => [cookie.maxAge, cookie.originalMaxAge].map((ms) => ms && Math.round(ms / HOUR));

// Each step is one request. ttl is the idle time that the agents must have in the end.
const scenarios = {
  'the time left': { steps: [login, hours, hours], ttl: '2h' },
  'only maxAge changes': { steps: [login, setCookie({ maxAge: 720 * HOUR }), hours, show], ttl: '720h' },
  'maxAge in the first request': { steps: [(req) => [login(req), setCookie({ maxAge: 720 * HOUR })(req)], hours], ttl: '720h' },
  'a cookie with a date': { cookie: {}, steps: [login, (req) => setCookie({ expires: new Date(Date.now() + 48 * HOUR) })(req), hours] },
  'a cookie for a century': { cookie: { maxAge: 876000 * HOUR }, steps: [login, show, show], ttl: '87600h' },
  'a cookie until the browser closes': { cookie: {}, steps: [login, hours, show], ttl: '30m' },
  'do not remember me': { steps: [login, setCookie({ expires: false }), hours, show] },
  'logout by maxAge': { steps: [login, setCookie({ maxAge: 0 }), show] },
  'logout by a date': { steps: [login, setCookie({ expires: new Date(1000) }), show] },
  'logout by destroy': { steps: [login, (req) => call(req, 'destroy'), show] },
  'null': { steps: [login, set({ user: null }), show, login, show, set({ user: null }), set({ user: undefined }), show] },
  'unusual names': { steps: [set({ '': 1, '\ud800': 2, ['é'.repeat(600)]: 3, '$entry:x': 4, 'a/b?': 5 }), show, set({ '': undefined }), show] },
  'unusual values': { steps: [set({ a: { Base64: 'YQ==', ContentType: '\n' }, b: NaN, c: new Date(0), d: '\ud800\0', e: [null] }), show] },
  'ids of the application': { id: () => `shop:${randomUUID()}/+`, steps: [login, show] },
  'save and reload': { steps: [login, async (req) => [set({ a: 1 })(req), await call(req, 'save'), await call(req, 'reload'), show(req)], show] },
  'a login that copies the entries': {
    steps: [set({ cart: ['tea'] }), async (req) => {
      const old = Object.fromEntries(Object.entries(req.session).filter(([name]) => name !== METADATA));
      await call(req, 'regenerate');
      Object.assign(req.session, old, { user: 'ada' });
    }, show],
  },
};

let app, step, lastId, agent, cluster;
const server = createServer((req, res) => (app && req.url === '/step' ? app(req, res) : res.end()));
const dir = mkdtempSync(`${tmpdir()}/rondel-node-`);
const direct = () => `127.0.0.1:${server.address().port}`;
const options = { secret: 'a secret of more than thirty-two characters', resave: false, saveUninitialized: false };

const frameworks = {
  async express(store, { cookie = { maxAge: 2 * HOUR }, id }) {
    return express().use(expressSession({ ...options, store, cookie, genid: id })).use(async (req, res) => {
      lastId = req.sessionID;
      res.json([await step(req)]);
    });
  },
  async fastify(store, { cookie = { maxAge: 2 * HOUR }, id }, plugin = fastifySession) {
    const fastify = Fastify().register(fastifyCookie);
    fastify.register(plugin, { ...options, store, cookie: { ...cookie, secure: false }, idGenerator: id });
    await fastify.get('/step', async (req) => {
      lastId = req.session.sessionStoreId ?? req.session.sessionId;
      return [await step(req)];
    }).ready();
    return fastify.routing;
  },
  'fastify 11.0': (store, scenario) => frameworks.fastify(store, scenario, fastifySession110),
  'fastify 11.1': (store, scenario) => frameworks.fastify(store, scenario, fastifySession111),
};

before(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  writeFileSync(`${dir}/shop.hcl`, `service "shop" {\n  address = "127.0.0.1"\n  port = ${server.address().port}\n}\n`);
  cluster = spawn(process.env.TEST_CLUSTER, ['-agents=1', `-config=${dir}/shop.hcl`], { stdio: ['pipe', 'pipe', 'inherit'] });
  [agent] = JSON.parse(await once(createInterface({ input: cluster.stdout }), 'line'));
  for (const end = Date.now() + 60000; !(await fetch(`http://${agent.proxy}`)).ok; await sleep(50)) {
    assert.ok(Date.now() < end, 'the proxy has no instance');
  }
});

after(async () => {
  cluster.stdin.end();
  await once(cluster, 'exit');
  server.close().closeAllConnections();
  rmSync(dir, { recursive: true });
});

/** Returns the results of the steps. The browser sends expired cookies too, so the store has to reject them. */
async function visit(address, steps, cookies = {}) {
  const results = [];
  for (step of steps) {
    const response = await fetch(`http://${address}/step`, { headers: { Cookie: Object.values(cookies).join('; ') } });
    for (const line of response.headers.getSetCookie()) cookies[line.split('=')[0]] = line.split(';')[0];
    const text = await response.text();
    assert.equal(response.status, 200, text);
    results.push(...JSON.parse(text));
  }
  return results;
}

const stored = async () => (await fetch(`http://${agent.http}/v1/sessions/app:${lastId}`)).json();

function open(t, Store) {
  const store = new Store({ addresses: agent.http });
  t.after(() => store.close());
  return store;
}

for (const framework of Object.keys(frameworks)) {
  const Store = framework === 'express' ? ExpressStore : FastifyStore;
  for (const [name, scenario] of Object.entries(scenarios)) {
    // 11.0 is no reference for these: with its MemoryStore, a date turns into a maxAge and a save after reload throws.
    if (framework === 'fastify 11.0' && ['a cookie with a date', 'save and reload'].includes(name)) continue;
    test(`${framework}: ${name}`, async (t) => {
      app = await frameworks[framework](undefined, scenario);
      const want = await visit(direct(), scenario.steps);
      app = await frameworks[framework](open(t, Store), scenario);
      for (const address of [direct(), agent.proxy]) {
        assert.deepEqual(await visit(address, scenario.steps), want);
        if (scenario.ttl) {
          const { TTL, MaxAge } = await stored();
          assert.deepEqual([TTL, MaxAge], [scenario.ttl, '87600h']);
        }
      }
    });
  }

  test(`${framework}: the released client's sessions are read, and it reads ours`, async (t) => {
    const cookies = {};
    // The released client needs @fastify/session before 11.2, which reads only its own cookies.
    const upgrade = framework === 'fastify';
    const old = app = await frameworks[upgrade ? 'fastify 11.1' : framework](open(t, released.store(expressSession.Store)), {});
    await visit(direct(), [set({ user: 'ada', cart: ['tea'], none: null })], cookies);
    app = await frameworks[framework](open(t, Store), {});
    const got = await visit(direct(), [show, hours, set({ user: null })], upgrade ? { ...cookies } : cookies);
    assert.deepEqual(got, [{ user: 'ada', cart: ['tea'], none: null }, [2, 2], null]);
    app = old;
    assert.deepEqual(await visit(direct(), [(req) => [req.session.cart, Boolean(req.session.user)]], cookies), [[['tea'], false]]);
  });
}

test('a request that only moves the expiry writes nothing', async (t) => {
  app = await frameworks.fastify(open(t, FastifyStore), {});
  await visit(direct(), [login, show, show]);
  assert.equal((await stored()).Version, 1);
});
