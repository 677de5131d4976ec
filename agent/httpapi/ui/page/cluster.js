// The state of the cluster in this browser: read once, then kept up to date by the agent's
// stream of events. If the agent stops responding, the page goes on with another one.

export const cluster = {
  ready: false,
  lost: null, // since when no agent responds
  members: [],
  ring: { Members: [], Missing: [], Leader: '' },
  services: [],
  summary: { Level: 'passing', Headline: '', Detail: '', Members: {} },
  events: [],
  history: { Members: {}, Step: '5s', End: '' },
};

// absence is the word for a member that isGone.
export const absence = name => (cluster.summary.Members?.[name] === 'sick' ? 'sick' : 'gone');

// isGone reports whether a member does not respond. The summary, the list and the ring arrive one by one, and any may say so first.
export const isGone = ({ Name }) => Boolean(cluster.summary.Failed?.includes(Name))
  || cluster.members.some(m => m.Name === Name && m.Status !== 'alive')
  || cluster.ring.Members.some(m => m.Name === Name && m.State === 'down');

const listeners = new Set();
let drawn = false;

// onChange calls f after each change, at most once for each frame.
export function onChange(f) {
  listeners.add(f);
  return () => listeners.delete(f);
}

function changed() {
  if (drawn) return;
  drawn = true;
  requestAnimationFrame(() => {
    drawn = false;
    listeners.forEach(f => f());
  });
}

// request calls the API. A response that is no success becomes an Error with the agent's words.
export async function request(method, path, body) {
  const headers = {};
  const token = sessionStorage.getItem('token');
  if (token) headers['X-Rondel-Token'] = token;
  if (body !== undefined) headers['Content-Type'] = 'application/json';
  const response = await fetch(path, { method, headers, body: body === undefined ? undefined : JSON.stringify(body) });
  if (response.ok) return response;
  const problem = await response.json().catch(() => ({}));
  throw Object.assign(new Error(problem.Error || `The agent responds with status ${response.status}.`), { status: response.status, code: problem.Code });
}

export const get = async path => (await request('GET', path)).json();

const points = 180;

// append adds the newest figures to the lines.
function append({ End, Step, Members }) {
  const lines = cluster.history.Members;
  const length = Math.max(0, ...Object.values(lines).map(l => l.CPU.length));
  for (const name of new Set([...Object.keys(lines), ...Object.keys(Members)])) {
    const old = lines[name] || {};
    const now = Members[name] || {};
    lines[name] = {};
    for (const figure of ['Requests', 'Errors', 'Time', 'CPU', 'Sessions']) {
      const before = old[figure] || Array(length).fill(null);
      lines[name][figure] = [...before, (now[figure] || [null]).at(-1)].slice(-points);
    }
    const member = cluster.members.find(m => m.Name === name);
    if (member && now.CPU) Object.assign(member.Load, { CPU: now.CPU.at(-1) ?? 0, RequestRate: now.Requests.at(-1) ?? 0 });
  }
  Object.assign(cluster.history, { End, Step });
}

const collator = new Intl.Collator('en', { numeric: true });

// byName sorts web2 before web10.
export const byName = key => (a, b) => collator.compare(a[key], b[key]);

// replace puts a value in the place of the one with the same key, or removes it.
function replace(list, value, key, remove) {
  const at = list.findIndex(v => v[key] === value[key]);
  if (remove) return at < 0 ? list : list.toSpliced(at, 1);
  return at < 0 ? [...list, value].sort(byName(key)) : list.with(at, value);
}

const handlers = {
  member: m => { cluster.members = replace(cluster.members, m, 'Name', m.Status === 'left'); },
  ring: r => { cluster.ring = r; },
  service: s => { cluster.services = replace(cluster.services, s, 'Name', !s.Instances.length); },
  copies: missing => { cluster.ring = { ...cluster.ring, Missing: missing }; },
  sessions: counts => { cluster.members.forEach(m => { m.Sessions = counts[m.Name] ?? 0; }); },
  summary: s => { cluster.summary = s; },
  timeline: e => { cluster.events = replace(cluster.events, e, 'ID').slice(-200); },
  history: append,
};

async function read() {
  const [overview, members, ring, services] = await Promise.all(
    ['/v1/status/overview', '/v1/agent/members', '/v1/ring', '/v1/catalog/services'].map(get));
  Object.assign(cluster, {
    ready: true, lost: null, members: members.filter(m => m.Status !== 'left').sort(byName('Name')), ring, services,
    summary: overview.Summary, events: overview.Events, history: overview.History,
  });
  changed();
}

// follow applies events until the stream ends. The agent sends at least a comment each 15 s.
async function follow() {
  const stream = (await request('GET', '/v1/event/stream')).body.pipeThrough(new TextDecoderStream()).getReader();
  await read();
  let text = '';
  for (;;) {
    let timer;
    const silence = new Promise((_, reject) => { timer = setTimeout(() => reject(new Error('silence')), 20000); });
    const { done, value } = await Promise.race([stream.read(), silence]).finally(() => clearTimeout(timer));
    if (done) return;
    const events = (text + value).split('\n\n');
    text = events.pop();
    for (const event of events) {
      const [, kind, data] = event.match(/^event: (.*)\ndata: (.*)$/) || [];
      if (handlers[kind]) handlers[kind](JSON.parse(data));
    }
    changed();
  }
}

export const pause = ms => new Promise(resolve => { setTimeout(resolve, ms); });

// anotherAgent returns the address of an agent that responds here.
function anotherAgent() {
  const others = cluster.members.filter(m => m.Status === 'alive').map(m => {
    const host = m.Addr.includes(':') ? `[${m.Addr}]` : m.Addr;
    return `${location.protocol}//${host}:${m.Tags.http_port}`;
  }).filter(at => at !== location.origin);
  return Promise.any(others.map(async at => {
    await fetch(`${at}/v1/health/agent?serving`, { mode: 'no-cors', signal: AbortSignal.timeout(1500) });
    return at;
  })).catch(() => null);
}

// run follows the cluster for as long as the page is open.
export async function run() {
  for (;;) {
    cluster.error = null;
    try {
      await follow();
    } catch (error) {
      cluster.error = error;
    }
    // Where there is no certificate, anybody could respond at this address next.
    if (location.protocol === 'http:') sessionStorage.removeItem('token');
    cluster.lost ??= new Date();
    changed();
    if (cluster.error instanceof TypeError) { // there is no connection
      const other = await anotherAgent();
      if (other) location.replace(`${other}/ui/${location.hash}`);
    }
    await pause(cluster.error ? 1000 : 250);
  }
}
