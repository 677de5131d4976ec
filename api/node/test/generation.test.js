// Overlaps the requests of one user with logins and logouts, which @fastify/session tells apart by generations.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import cookie from '@fastify/cookie';
import session from '@fastify/session';
import Fastify from 'fastify';
import session111 from 'fastify-session-11.1';
import { Client } from '../client.js';
import { RondelStore } from '../fastify.js';

let cluster, agents, apps;

const echo = createServer((req, res) => res.end(req.headers['rondel-request-key'])).unref();

async function start(plugin, agent, options) {
  const store = new RondelStore({ addresses: agent.http, ...options });
  const app = Fastify().register(cookie).addHook('onClose', async () => store.close());
  await app.register(plugin, { store, secret: 'a secret of more than thirty-two characters', cookie: { maxAge: 60000 } });
  return { app, store };
}

before(async () => {
  await once(echo.listen(0), 'listening');
  cluster = spawn(process.env.TEST_CLUSTER, ['-agents=3', `-service=echo:${echo.address().port}`], { stdio: ['pipe', 'pipe', 'inherit'] });
  agents = JSON.parse(await once(createInterface({ input: cluster.stdout }), 'line'));
  apps = await Promise.all(agents.map((agent) => start(session, agent)));
});

after(async () => {
  await Promise.all(apps.map(({ app }) => app.close()));
  cluster.stdin.end();
  await once(cluster, 'exit');
});

/** Begins a request with the cookie of an earlier one, or with none. */
function begin(earlier, { app, store } = apps[0]) {
  const req = { headers: {}, store };
  return new Promise((resolve, reject) => {
    app.decryptSession(earlier?.session.encryptedSessionId ?? '', req, (error) => (error ? reject(error) : resolve(req)));
  });
}

async function save(req, entries) {
  await Object.assign(req.session, entries).save();
  return req;
}

const stored = async (id) => (await fetch(`http://${agents[0].http}/v1/sessions/app:${id}`)).json();

/** Has the next conditional change sent by a function, which gets the real call. */
function aroundChange(t, around) {
  const { request } = Client.prototype;
  const { mock } = t.mock.method(Client.prototype, 'request', function (method, path, body, key, etag) {
    const send = () => request.call(this, method, path, body, key, etag);
    if (!etag) return send();
    mock.restore();
    return around(send);
  });
}

const changes = {
  save: (req) => save(req, { late: 1 }),
  regenerate: (req) => req.session.regenerate(),
  increment: (req) => req.store.increment(req, 'late'),
  append: (req) => req.store.append(req, 'late', 1),
};

for (const end of ['regenerate', 'destroy']) {
  for (const [name, change] of Object.entries(changes)) {
    for (const when of ['before', 'between the read and the write of']) {
      test(`${end} ${when} a late ${name}`, async (t) => {
        const user = await save(await begin(), { cart: 'tea' });
        const late = await begin(user, apps[1]);
        const id = user.session.sessionStoreId;
        let want;
        const overtake = async () => {
          await user.session[end]();
          want = await stored(id);
        };
        if (when === 'before') await overtake();
        else aroundChange(t, (send) => overtake().then(send));
        await assert.rejects(change(late), { code: 'ENOENT' });
        const got = await stored(id);
        assert.deepEqual([got.Code, got.Version, got.Attributes], [want.Code, want.Version, want.Attributes]);
      });
    }
  }

  test(`${end} before a save without changes`, async () => {
    const user = await save(await begin());
    const late = await begin(user);
    await user.session[end]();
    await assert.rejects(save(late), { code: 'ENOENT' });
  });
}

test('compareAndSet creates no session', async () => {
  const id = randomUUID();
  const error = await new Promise((resolve) => apps[0].store.compareAndSet(id, id, { user: 'ada' }, resolve));
  assert.deepEqual([error.code, (await stored(id)).Code], ['ENOENT', 'unknown_session']);
});

test('a save without changes restarts the idle time', async () => {
  const user = await save(await begin());
  const first = await stored(user.session.sessionStoreId);
  await sleep(1000);
  await save(user);
  const second = await stored(user.session.sessionStoreId);
  assert.equal(second.Version, first.Version);
  assert.ok(Date.parse(second.Expires) - Date.parse(first.Expires) > 500);
});

test('one of several parallel logins wins', async () => {
  const user = await save(await begin());
  const requests = await Promise.all(apps.map((app) => begin(user, app)));
  const results = await Promise.allSettled(requests.map(changes.regenerate));
  assert.deepEqual(results.map((result) => result.reason?.code ?? 'ok').sort(), ['ENOENT', 'ENOENT', 'ok']);
});

test('a login keeps only the named entries, also if it is sent twice', async (t) => {
  const user = await begin(await save(await begin(), { cart: 'tea', old: 1 }));
  await save(await begin(user), { unseen: 1 });
  aroundChange(t, (send) => send().then(send));
  await user.session.regenerate(['cart', '$read']);
  const { cart, old, unseen } = (await begin(user)).session;
  assert.deepEqual([cart, old, unseen], ['tea', undefined, undefined]);
});

test('parallel requests after a login keep all changes', async () => {
  const user = await save(await begin(), { visits: 100 });
  await user.session.regenerate();
  assert.equal(await user.store.increment(user, 'visits'), 1);
  const requests = await Promise.all(Array.from({ length: 60 }, (_, i) => begin(user, apps[i % 3])));
  await Promise.all(requests.map(async (req, i) => {
    await req.store.increment(req, 'visits');
    await req.store.append(req, 'log', i);
    await save(req, { [`entry${i}`]: i });
  }));
  const got = (await begin(user)).session;
  assert.equal(got.visits, requests.length + 1);
  assert.deepEqual(got.log.sort((a, b) => a - b), [...requests.keys()]);
  for (const i of requests.keys()) assert.equal(got[`entry${i}`], i);
});

test('the requests of one process do not conflict', async (t) => {
  const user = await save(await begin());
  const requests = await Promise.all(Array.from({ length: 20 }, () => begin(user)));
  const { mock } = t.mock.method(Client.prototype, 'request');
  await Promise.all(requests.map(changes.increment));
  assert.equal(mock.callCount(), 2 * requests.length);
});

test('a request that the proxy repeats counts once, and a visitor cannot pretend that', async () => {
  let response;
  for (const end = Date.now() + 60000; !response?.ok && Date.now() < end; await sleep(20)) response = await fetch(`http://${agents[0].proxy}`);
  for (const [key, counts] of [[await response.text(), [1, 1, 1]], ['a'.repeat(32), [1, 2, 3]]]) {
    const user = await save(await begin());
    for (const [i, app] of apps.entries()) {
      const req = await begin(user, app);
      req.headers['rondel-request-key'] = key;
      assert.equal(await req.store.increment(req, 'visits'), counts[i]);
    }
  }
});

test('a conflict after the timeout is an error, but no logout', async (t) => {
  const hasty = await start(session, agents[0], { timeout: 100 });
  t.after(() => hasty.app.close());
  const user = await save(await begin());
  aroundChange(t, (send) => Promise.all([save(user, { a: 1 }), sleep(150)]).then(send));
  await assert.rejects(save(await begin(user, hasty), { b: 1 }), { code: 'version_mismatch' });
});

test('a session of 11.1 is changed and regenerated', async (t) => {
  const old = await start(session111, agents[0]);
  t.after(() => old.app.close());
  const first = await save(await begin(undefined, old), { visits: 1 });
  const user = await save(await begin(first));
  assert.equal((await stored(first.session.sessionId)).Version, 1);
  assert.equal(await user.store.increment(user, 'visits'), 2);
  await user.session.regenerate(['visits']);
  assert.equal((await begin(user)).session.visits, 2);
  assert.equal((await begin(first)).session.visits, undefined);
});
