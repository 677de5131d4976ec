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

// nameOf returns the name of an instance's service, or its id if its member has several.
export const nameOf = i => (cluster.services.find(s => s.Name === i.Name)?.Instances.some(o => o.Member === i.Member && o.ID !== i.ID) ? i.ID : i.Name);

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
export async function request(method, path, body, signal = AbortSignal.timeout(30000)) {
  const headers = {};
  const token = sessionStorage.getItem('token');
  if (token) headers['X-Rondel-Token'] = token;
  if (body !== undefined) headers['Content-Type'] = 'application/json';
  const response = await fetch(path, { method, headers, signal, body: body === undefined ? undefined : JSON.stringify(body) })
    .catch(cause => { throw new Error('The agent does not respond.', { cause }); });
  if (response.ok) return response;
  const problem = await response.json().catch(() => ({}));
  throw Object.assign(new Error(problem.Error || `The agent responds with status ${response.status}.`), { status: response.status, code: problem.Code });
}

export const get = async (path, signal) => (await request('GET', path, undefined, signal)).json();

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

async function read(signal) {
  const [overview, members, ring, services] = await Promise.all(
    ['/v1/status/overview', '/v1/agent/members', '/v1/ring', '/v1/catalog/services'].map(path => get(path, signal)));
  Object.assign(cluster, {
    ready: true, lost: null, members: members.filter(m => m.Status !== 'left').sort(byName('Name')), ring, services,
    summary: overview.Summary, events: overview.Events, history: overview.History,
  });
  changed();
}

// An agent sends at least a comment each second. Reading the state of a large cluster may take longer, and gets
// more time with each try.
const longestSilence = 2500;
const firstRead = 4000;
let reads = 0;

// follow applies events until the stream ends.
async function follow() {
  const abort = new AbortController();
  const within = (ms, promise) => {
    const timer = setTimeout(() => abort.abort(), ms);
    return promise.finally(() => clearTimeout(timer));
  };
  try {
    const { body } = await within(longestSilence, request('GET', '/v1/event/stream', undefined, abort.signal));
    const stream = body.pipeThrough(new TextDecoderStream()).getReader();
    await within(firstRead * ++reads, read(abort.signal));
    reads = 0;
    for (let text = ''; ;) {
      const { done, value } = await within(longestSilence, stream.read());
      if (done) return;
      const events = (text + value).split('\n\n');
      text = events.pop();
      for (const event of events) {
        const [, kind, data] = event.match(/^event: (.*)\ndata: (.*)$/) || [];
        if (!handlers[kind]) continue;
        handlers[kind](JSON.parse(data));
        changed();
      }
    }
  } finally {
    abort.abort();
  }
}

export const pause = ms => new Promise(resolve => { setTimeout(resolve, ms); });

// anAgent returns the address of an agent that responds here. The page's own has a head start.
function anAgent() {
  const others = cluster.members.filter(m => !isGone(m)).map(m => {
    const host = m.Addr.includes(':') ? `[${m.Addr}]` : m.Addr;
    return `${location.protocol}//${host}:${m.Tags.http_port}`;
  });
  const ask = async (at, after) => {
    await pause(after);
    await fetch(`${at}/ui/icon.svg`, { mode: 'no-cors', cache: 'no-store', signal: AbortSignal.timeout(1500) });
    return at;
  };
  return Promise.any([ask(location.origin, 0), ...others.map(at => ask(at, 400))]).catch(() => location.origin);
}

// Only the demo can put the page into a frame. It chooses the agent itself, and keeps the token from it.
const isInDemo = window.top !== window;

// run follows the cluster for as long as the page is open.
export async function run() {
  for (;;) {
    cluster.error = await follow().then(() => null, error => error);
    // Where there is no certificate, anybody could respond at this address next.
    if (location.protocol === 'http:' && !isInDemo) sessionStorage.removeItem('token');
    if (cluster.error) cluster.lost ??= new Date();
    changed();
    if (cluster.error && !cluster.error.status && !isInDemo) {
      const agent = await anAgent();
      if (agent !== location.origin) location.replace(`${agent}/ui/${location.hash}`);
    }
    await pause(cluster.error?.status ? 1000 : 250);
  }
}
