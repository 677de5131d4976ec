// The demo's shop: node shop.js HOST:PORT NAME MEMBER URL...
const { readFileSync } = require('node:fs');
const http = require('node:http');

const [listen, name, member, ...agents] = process.argv.slice(2);
const page = readFileSync(`${__dirname}/page.html`);

// Sends a request to the first agent that can process it. With its key, a repeated change counts once.
async function session(req, method, path = '') {
  const headers = { 'Idempotency-Key': req.headers['idempotency-key'] ?? req.headers['rondel-request-id'] };
  for (const agent of agents) {
    try {
      const url = `${agent}/v1/sessions/${req.headers['rondel-session']}${path}`;
      const response = await fetch(url, { method, headers, signal: AbortSignal.timeout(2500) });
      const value = await response.json();
      if (response.ok) return [200, value];
      if (response.status === 404 && method !== 'POST') return [200, {}]; // the cart is empty
      if (response.status !== 503 && response.status !== 504) return [502, { Error: value.Error }];
    } catch {
      // This agent is down.
    }
  }
  return [503, { Error: 'no agent can process the request now' }];
}

async function handle(req) {
  if (!req.headers['rondel-session']) return [400, { Error: 'this request did not come through a Rondel proxy' }];
  if (req.url === '/cart.json') return session(req, 'GET');
  const [, change, item] = req.url.match(/^\/(add|remove)\?item=(\w+)$/) ?? [];
  if (req.method !== 'POST' || !change) return [404, { Error: 'the request names no product, as in /add?item=tea' }];
  return change === 'add' ? session(req, 'POST', `/attributes/${item}/incr`) : session(req, 'DELETE', `/attributes/${item}`);
}

const server = http.createServer(async (req, res) => {
  if (req.url === '/' || req.url === '/health') {
    res.setHeader('Content-Type', 'text/html; charset=utf-8').end(page);
    return;
  }
  const [status, value] = await handle(req);
  res.writeHead(status, { 'Content-Type': 'application/json' });
  res.end(JSON.stringify({ ...value, ID: req.headers['rondel-session'], Instance: name, Member: member, PID: process.pid }));
});
const { hostname, port } = new URL(`http://${listen}`);
server.listen(Number(port), hostname);
