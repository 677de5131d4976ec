// The page: its header, its first sentence, and what the address after # selects.
import { html, render, useEffect, useState } from './vendor/preact.js';
import { cluster, onChange, run } from './cluster.js';
import { Ago, moment, withCode } from './parts.js';
import { Member, Members } from './members.js';
import { Ring, moving } from './ring.js';
import { Action, Dialog } from './actions.js';
import { Services } from './services.js';
import { Session } from './session.js';

function Events({ last = 200 }) {
  const events = cluster.events.slice(-last).reverse();
  if (!events.length) return html`<p class="quiet">Nothing since this agent started.</p>`;
  // Rows have no key: so the texts change, and nothing moves.
  return html`<table class="events"><tbody>${events.map(e => html`<tr>
    <td class="quiet">${moment(e.Time)}</td><td class=${e.Level}>${withCode(e.Text)}</td></tr>`)}</tbody></table>`;
}

function Summary() {
  const { Headline, Since, Detail } = cluster.lost ? { Headline: 'The state of the cluster is not known' } : cluster.summary;
  return html`<h1 class="summary" role="status">${withCode(Headline)}${Since && html` <${Ago} since=${Since} text=${t => `(for ${t} now, since ${moment(Since)})`}/>`}. <span class="quiet">${withCode(Detail)}</span></h1>`;
}

function Warnings() {
  const { Warnings: all, WarningsSince: since = [] } = cluster.summary;
  return all && html`<ul class="warnings" aria-label="Warnings">${all.map((text, i) => html`
    <li>${withCode(text)} ${since[i] && html`<span class="quiet">Since ${moment(since[i])}.</span>`}</li>`)}</ul>`;
}

function Overview() {
  const members = cluster.ring.Members.filter(m => m.State === 'up');
  const slots = members.map(m => m.Slots);
  const uneven = members.length > 1 && Math.max(...slots) > 1.2 * Math.min(...slots) + 2;
  return html`
    <${Summary}/>
    <${Warnings}/>
    <div class="columns">
      <section><h2>Ring</h2><${Ring}/>
        ${uneven && html`<p class="buttons"><${Action} name="Rebalance" path="/v1/ring/rebalance" progress=${moving} done="every member has its share."
          explain="Every member gets the same share of the slots. Their sessions move in the background; nobody notices."/></p>`}
      </section>
      <div>
        <section><h2>Members</h2><${Members}/></section>
        <section><h2>What happened</h2><div class="recent"><${Events} last=${6}/></div></section>
      </div>
    </div>
    <div class="cards"><${Services}/></div>`;
}

// decode returns a name from the address, which somebody may have mistyped.
function decode(name) {
  try {
    return decodeURIComponent(name);
  } catch {
    return name;
  }
}

function view(path, search) {
  const [, kind, name] = path.match(/^#\/(\w*)\/?(.*)$/) || ['', '', ''];
  switch (kind) {
    case 'members': return !name ? html`<h1>Members</h1><${Members} all/>` : html`<${Member} key=${name} name=${decode(name)}/>`;
    case 'services': return html`<h1>Services</h1><${Services} full/>`;
    case 'events': return html`<h1>What happened</h1><${Events}/>`;
    case 'sessions': return html`<${Session} key="${search.count} ${name}" text=${decode(name) || search.text}/>`;
    default: return html`<${Overview}/>`;
  }
}

const pages = [['', 'Cluster'], ['services', 'Services'], ['events', 'Events']];

function App() {
  const [path, setPath] = useState(location.hash);
  const [, update] = useState(0);
  useEffect(() => {
    const follow = () => setPath(location.hash);
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  useEffect(() => onChange(() => update(n => n + 1)), []);
  const [search, setSearch] = useState({ count: 0, text: '' });
  const find = event => {
    event.preventDefault();
    const text = new FormData(event.target).get('session').trim();
    if (!text) return;
    history.pushState(null, '', '#/sessions'); // the text may have other cookies, which must not stay in the browser's history
    setPath(location.hash);
    setSearch({ count: search.count + 1, text });
  };
  const kind = path.match(/^#\/(\w*)/)?.[1] || '';
  return html`
    <header>
      <nav aria-label="Pages"><a class="name" href="#/">Rondel</a>
        ${pages.map(([to, title]) => html`<a href="#/${to}" aria-current=${kind === to ? 'page' : undefined}>${title}</a>`)}</nav>
      <form role="search" onSubmit=${find}><input type="search" name="session" placeholder="Find a session: id, cookie, key or user" aria-label="Find a session: id, cookie, key or user" autocomplete="off" spellcheck="false"/></form>
    </header>
    ${cluster.lost && cluster.ready && html`<p class="lost" role="alert">The agent at ${location.host} stopped responding <${Ago} since=${cluster.lost}/>. What you see is from before. Looking for another agent …</p>`}
    <main>${cluster.ready ? view(path, search) : html`<p class="quiet" role="status">${cluster.error ? cluster.error.message : 'Asking the agent …'}</p>`}</main>`;
}

render(html`<${App}/>`, document.getElementById('page'));
render(html`<${Dialog}/>`, document.getElementById('dialog'));
run();
