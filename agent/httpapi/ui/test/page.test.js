// The page in a browser: it shows what happens, changes what it offers to change, and is
// readable for everybody.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { createServer } from 'node:http';
import { readFileSync, writeFileSync } from 'node:fs';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { tmpdir } from 'node:os';
import { after, before, test } from 'node:test';
import { chromium } from 'playwright-core';

const axe = readFileSync(new URL('node_modules/axe-core/axe.min.js', import.meta.url), 'utf8');
const wait = { timeout: 60_000 };
let agents, cluster, responses, browser, shop;

before(async () => {
  const config = `${tmpdir()}/rondel-page-test.hcl`;
  writeFileSync(config, 'insecure = true\n'); // so that the buttons need no token
  shop = createServer((_, response) => response.end('hello')).listen(0, '0.0.0.0');
  await once(shop, 'listening');
  cluster = spawn('../../../../bin/test-cluster', [`-config=${config}`, `-service=shop:${shop.address().port}`], { stdio: ['pipe', 'pipe', 'inherit'] });
  responses = createInterface({ input: cluster.stdout })[Symbol.asyncIterator]();
  agents = JSON.parse((await responses.next()).value);
  const executablePath = execFileSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).trim();
  browser = await chromium.launch({ executablePath, args: ['--disable-frame-rate-limit'] });
});

after(async () => {
  await browser?.close();
  cluster?.stdin.end();
  shop?.close();
});

// open returns a page that fails the test if the browser reports an error.
async function open(agent, path = '', options = {}) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, ...options });
  page.setDefaultTimeout(wait.timeout);
  page.problems = [];
  page.on('pageerror', error => page.problems.push(error.message));
  page.on('console', message => message.type() === 'error' && page.problems.push(message.text()));
  await page.goto(`http://${agent.http}/ui/${path}`);
  await page.locator('main h1').first().waitFor(wait);
  return page;
}

test('every view is readable for everybody', async () => {
  for (const colorScheme of ['light', 'dark']) {
    for (const path of ['', '#/services', '#/events', '#/members/m2', '#/members/%']) {
      const page = await open(agents[0], path, { colorScheme });
      await page.evaluate(axe);
      const { violations } = await page.evaluate(() => window.axe.run());
      const serious = violations.filter(v => ['serious', 'critical'].includes(v.impact));
      assert.deepEqual(serious.map(v => `${v.id}: ${v.nodes[0].html}`), [], `${path} ${colorScheme}`);
      assert.deepEqual(page.problems, []);
      await page.close();
    }
  }
});

test('a phone needs no scrolling to the side', async () => {
  for (const path of ['', '#/services', '#/members/m2']) {
    const page = await open(agents[0], path, { viewport: { width: 390, height: 844 } });
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), path);
    await page.close();
  }
});

test('an hour of updates moves nothing and needs little memory', async () => {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 } });
  const page = await context.newPage();
  // The stream of events is replaced, so that the page draws each second of the hour.
  await page.addInitScript(() => {
    const real = fetch;
    window.fetch = (path, options) => (path === '/v1/event/stream'
      ? Promise.resolve(new Response(new ReadableStream({ start(stream) { window.stream = stream; } }))) : real(path, options));
    window.pass = async (from, to) => {
      const text = new TextEncoder();
      const event = (kind, data) => `event: ${kind}\ndata: ${JSON.stringify(data)}\n\n`;
      const figures = i => ({ Requests: [500 + (i % 400)], Errors: [0], Time: [0.01], CPU: [0.5], Sessions: [i] });
      for (let i = from; i < to; i++) {
        let events = event('sessions', { m1: 1000 + i, m2: 1000 + i, m3: 1000 + i });
        if (i % 5 === 0) events += event('history', { End: new Date(i * 1000).toISOString(), Step: '5s', Members: { m1: figures(i), m2: figures(i), m3: figures(i) } });
        if (i % 60 === 0) events += event('timeline', { ID: i + 1000, Time: new Date().toISOString(), Kind: 'member', Level: 'passing', Text: `event ${i}` });
        window.stream.enqueue(text.encode(events));
        await new Promise(resolve => { requestAnimationFrame(() => setTimeout(resolve)); });
      }
    };
  });
  await page.goto(`http://${agents[0].http}/ui/`);
  await page.locator('h1.summary').waitFor(wait);
  const session = await context.newCDPSession(page);
  const memory = async () => {
    await session.send('HeapProfiler.collectGarbage');
    return (await session.send('Runtime.getHeapUsage')).usedSize;
  };
  await page.evaluate(() => window.pass(0, 10));
  const first = await memory();
  const shifted = await page.evaluate(async () => {
    let sum = 0;
    const observer = new PerformanceObserver(list => list.getEntries().forEach(e => { sum += e.value; }));
    observer.observe({ type: 'layout-shift' });
    await window.pass(10, 3600);
    return sum;
  });
  assert.equal(await page.getByText('event 3540').count(), 1, 'the page does not show the last events');
  assert.ok(shifted < 0.01, `layout shift ${shifted}`);
  const grown = (await memory() - first) / 2 ** 20;
  assert.ok(grown < 10, `${grown} MiB more`);
  await context.close();
});

// act presses a button, reads what will happen, confirms, and waits until it is done.
async function act(page, scope, name, explained, done, number) {
  await scope.getByRole('button', { name, exact: true }).click(wait);
  const dialog = page.getByRole('dialog');
  await dialog.getByText(explained).waitFor(wait);
  if (number !== undefined) await dialog.getByRole('spinbutton').fill(number);
  await dialog.getByRole('button', { name, exact: true }).click();
  await dialog.getByText(done).waitFor(wait);
  assert.ok(await dialog.evaluate(d => d.matches(':modal')));
  await dialog.getByRole('button', { name: 'Close' }).click();
}

test('actions say what they do, and do it', async () => {
  const page = await open(agents[0], '#/members/m2');
  await act(page, page, 'Drain', /to m1 and m3|gets no sessions/, 'Done: m2 has no sessions');
  await act(page, page, 'End the drain', 'm2 gets new sessions again', 'Done: m2 gets sessions again');

  const { Leader } = await (await fetch(`http://${agents[0].http}/v1/ring`)).json();
  const next = agents.find(a => a.name !== Leader).name;
  await page.goto(`http://${agents[0].http}/ui/#/members/${next}`);
  await act(page, page, 'Make it the leader', `${next} leads the cluster instead of ${Leader}`, `Done: ${next} leads`);

  await page.goto(`http://${agents[0].http}/ui/#/services`);
  const row = page.getByRole('row').filter({ hasText: 'm3' });
  await act(page, row, 'Weight', 'in proportion', 'Done: all machines', '7');
  await row.getByText('weight 7').waitFor(wait);
  await act(page, row, 'Maintenance', 'go to the other instances', 'Done: no request runs there');
  await act(page, row, 'Back to service', 'gets users again', 'Done: shop on m3');

  await fetch(`http://${agents[0].http}/v1/ring/move?slots=200&from=m1&to=m2`, { method: 'PUT' });
  await page.goto(`http://${agents[0].http}/ui/#/`);
  await act(page, page, 'Rebalance', 'the same share', 'Done: every member');
  assert.deepEqual(page.problems, []);
  await page.close();
});

test('a session tells its story', async () => {
  const created = await (await fetch(`http://${agents[1].http}/v1/sessions`, { method: 'POST', body: '{}' })).json();
  const page = await open(agents[0]);
  await page.getByRole('searchbox').fill(`RONDEL=${created.ID}.tag`);
  await page.keyboard.press('Enter');
  await page.getByText('2 other machines have copies').waitFor(wait);
  assert.deepEqual(page.problems, []);
  await page.close();
});

test('without TLS, a token is not sent to what responds after the agent', async () => {
  const page = await browser.newPage();
  await page.route('**/v1/event/stream', route => route.fulfill({ contentType: 'text/event-stream', body: '' }));
  await page.goto(`http://${agents[0].http}/ui/`);
  await page.locator('h1.summary').waitFor(wait);
  await page.evaluate(() => sessionStorage.setItem('token', 'secret'));
  await page.waitForFunction(() => !sessionStorage.getItem('token'), null, wait);
  await page.close();
});

test('a death is seen within 3 s', async t => {
  const page = await open(agents[0]);
  await page.evaluate(() => new MutationObserver(() => {
    const isHealthy = document.querySelector('th:has(a[href="#/members/m3"]) .dot.passing');
    const headline = document.querySelector('h1').textContent;
    if (isHealthy && /m3 (has failed|stopped)/.test(headline)) console.error(`m3 is healthy beside: ${headline}`);
  }).observe(document.body, { subtree: true, childList: true, characterData: true, attributes: true }));
  const seen = [];
  while (seen.length < 3 && !(Math.min(...seen) < 3000)) { // other programs may have kept the machine busy
    const began = Date.now();
    cluster.stdin.write('kill m3\n');
    await page.locator('h1').getByText('m3 stopped').waitFor(wait); // the list of events shows earlier deaths too
    seen.push(Date.now() - began);
    assert.equal((await responses.next()).value, 'ok');
    cluster.stdin.write('start m3\n');
    assert.equal((await responses.next()).value, 'ok');
    await page.locator('h1').getByText('m3 stopped').waitFor({ ...wait, state: 'detached' });
  }
  t.diagnostic(`seen after ${seen} ms`);
  assert.ok(Math.min(...seen) < 3000, `seen after ${seen} ms`);
  assert.deepEqual(page.problems, []);
  await page.close();
});

test('a member that the headline calls failed is healthy nowhere', async () => {
  const page = await browser.newPage();
  await page.route('**/v1/event/stream', route => route.fulfill({ contentType: 'text/event-stream', body: '' }));
  await page.route('**/v1/status/overview', async route => { // the list of members and the ring do not know yet
    const overview = await (await route.fetch()).json();
    Object.assign(overview.Summary, { Headline: 'm2 stopped responding', Failed: ['m2'] });
    await route.fulfill({ json: overview });
  });
  await page.goto(`http://${agents[0].http}/ui/`);
  await page.locator('h1').getByText('m2 stopped').waitFor(wait);
  const labels = await page.locator('th:has(a[href="#/members/m2"]) .dot, .ring a[href="#/members/m2"]').evaluateAll(all => all.map(e => e.getAttribute('aria-label')));
  assert.deepEqual(labels.map(label => label.replace(/.*, /, '')), ['gone', 'gone', 'not healthy']); // ring, members, service
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await page.close();
});

test('commands in warnings are shown as code', async () => {
  const page = await browser.newPage();
  await page.route('**/v1/event/stream', route => route.fulfill({ contentType: 'text/event-stream', body: '' }));
  await page.route('**/v1/status/overview', async route => {
    const overview = await (await route.fetch()).json();
    overview.Summary.Warnings = ['Run `rondel health`.'];
    await route.fulfill({ json: overview });
  });
  await page.goto(`http://${agents[0].http}/ui/`);
  assert.equal(await page.locator('.warnings code').textContent(wait), 'rondel health');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await page.close();
});

test('if its agent dies, the page goes on with another one', async () => {
  const page = await open(agents[0]);
  cluster.stdin.write('kill m1\n');
  await page.waitForURL(url => [agents[1].http, agents[2].http].includes(url.host), wait);
  await page.getByText('m1 stopped responding').first().waitFor(wait);
  assert.equal((await responses.next()).value, 'ok');
  await page.goto(`${new URL(page.url()).origin}/ui/#/members/m1`);
  await act(page, page, 'Remove from the cluster', 'gives up its place and its slots. No session is lost.', 'Done: m1 is no member any more');
  await page.close();
});
