// Services and their instances.
import { html, useEffect, useState } from './vendor/preact.js';
import { absence, byName, cluster, get, isGone, nameOf, request } from './cluster.js';
import { Action } from './actions.js';
import { Dot, plural, rate, time } from './parts.js';

// Instances of a large service are listed on the first page only if there is something to say.
const few = 12;

const hasLeft = i => i.Orphaned && !cluster.members.some(m => m.Name === i.Member);
const onGone = i => !cluster.members.some(m => m.Name === i.Member && !isGone(m));

function level(i) {
  if (onGone(i)) return 'critical';
  return i.Maintenance || i.Drain || (i.Errors && i.Health === 'passing') ? 'warning' : i.Health;
}

// why says in words why an instance does not get its full share.
function why(i) {
  if (onGone(i)) return `machine ${absence(i.Member)}`;
  if (i.Maintenance) return i.Reason && i.Reason !== 'in maintenance' ? `maintenance: ${i.Reason}` : 'maintenance';
  if (i.Drain) return i.Reason ? `no new users: ${i.Reason}` : 'no new users';
  if (i.Reason || i.Errors) return i.Reason || i.Errors;
  if (i.Weight === 0) return 'weight 0: no new users';
  return i.Backup ? 'backup' : '';
}

const same = a => b => a.Member === b.Member && a.ID === b.ID;
const balanceOf = service => `/v1/catalog/balance/${encodeURIComponent(service)}`;
const current = async i => (await get(`/v1/catalog/service/${encodeURIComponent(i.Name)}`)).find(same(i)) || {};

// These say what is left to do, as an action shows it. All machines know of a change after a second.
const weighs = i => async value => ({ left: Number((await current(i)).Weight !== value), text: 'The other machines learn it.' });
const healthy = i => async () => {
  const { Maintenance, Drain, Health, Reason } = await current(i);
  return { left: Number(Maintenance || Drain || Health !== 'passing'), text: `It gets users when it is healthy. ${Reason || ''}` };
};
const left = (i, figure, noun) => async (_, seconds) => {
  const balance = await get(balanceOf(i.Name));
  const n = balance.Instances.find(same(i))?.[figure] ?? 0;
  if (balance.Silent.length) return { left: n + 1, text: `${balance.Silent.join(', ')} does not respond, and may still have requests there.` };
  return { left: n + (seconds < 2), text: n ? `${plural(n, noun)} left. It goes on if you close this.` : 'The other machines learn it.' };
};
// A service is evened out for as long as that is asked for: first by users that are idle.
const evened = service => async (_, seconds) => {
  const { Even, Clients, Instances } = await (await request('PUT', `${balanceOf(service)}${seconds > 30 ? '?all' : ''}`)).json();
  const surplus = Instances.reduce((sum, i) => sum + Math.max(0, i.Clients - Math.round(i.Share * Clients)), 0);
  return { left: Even ? 0 : Math.max(1, surplus), text: `Some instances have had ${plural(surplus, 'user')} too many in the last two minutes. Idle ones move first, and after 30 seconds active ones too, until you close this.` };
};

function Weight({ i }) {
  return html`<${Action} name="Weight" path="/v1/agent/service/weight/${encodeURIComponent(i.ID)}?node=${encodeURIComponent(i.Member)}" number=${{ field: 'Weight', value: i.Weight, max: 65535 }}
    explain="${nameOf(i)} on ${i.Member} gets new users in proportion to its weight; with 0 it gets none. Those that it has stay."
    progress=${weighs(i)} done="all machines go by the new weight. “Weight” changes it again."/>`;
}

function Actions({ i }) {
  const path = `/v1/agent/service/maintenance/${encodeURIComponent(i.ID)}?node=${encodeURIComponent(i.Member)}&enable=`;
  if (i.Maintenance || i.Drain) {
    return html`<${Action} name="Back to service" path="${path}false${i.Drain ? '&drain=true' : ''}" progress=${healthy(i)} done="${nameOf(i)} on ${i.Member} gets users again."
      explain="${nameOf(i)} on ${i.Member} gets users again, as soon as it is healthy."/>`;
  }
  return html`
    <${Action} name="Drain" path="${path}true&drain=true" progress=${left(i, 'Clients', 'user')}
      done="nobody uses it, and it can be stopped. “Back to service” ends the drain."
      explain="${nameOf(i)} on ${i.Member} gets no new users. Those that it has stay for as long as they use it."/>
    <${Action} name="Maintenance" path="${path}true" progress=${left(i, 'InFlight', 'request')}
      done="no request runs there, and it can be stopped. “Back to service” ends the maintenance."
      explain="The users of ${nameOf(i)} on ${i.Member} go to the other instances at once, and keep their sessions."/>`;
}

// useBalance asks all members every 5 s how the users and requests of a service are spread. Without
// a token that may know, there is nothing to show.
function useBalance(name) {
  const [state, setState] = useState({ rates: {} });
  useEffect(() => {
    let before;
    const ask = async () => {
      const now = await get(balanceOf(name)).catch(() => null);
      if (!now) return setState({ rates: {} });
      const at = Date.now();
      const rates = {};
      for (const i of now.Instances) {
        const old = before?.now.Instances.find(same(i));
        if (old && i.Requests >= old.Requests) rates[i.Member + i.ID] = ((i.Requests - old.Requests) * 1000) / (at - before.at);
      }
      before = { now, at };
      return setState({ balance: now, rates });
    };
    ask();
    const timer = setInterval(ask, 5000);
    return () => clearInterval(timer);
  }, [name]);
  return state;
}

// routes says which requests a service gets; without a route it gets all.
const routes = ({ Routes = [] }) => Routes.map(r => html`<span key=${r} class="quiet">${r === '*/' ? 'all requests' : r.replace(/^\*\//, '/').replace(/(.)\/$/, '$1')} → </span>`);

export function Service({ service, full }) {
  const { balance, rates } = useBalance(service.Name);
  const most = Math.max(1, ...Object.values(rates));
  const inFlight = i => {
    const now = balance?.Instances.find(same(i));
    return now ? `${now.InFlight} in flight` : '';
  };
  const all = service.Instances.filter(i => !hasLeft(i)).toSorted(byName('Member'));
  const shown = full || all.length <= few ? all : all.filter(i => level(i) !== 'passing' || why(i)).slice(0, few);
  const others = all.length - shown.length;
  const well = all.filter(i => i.Health === 'passing' && !i.Maintenance && !i.Errors && !onGone(i)).length;
  return html`<section>
    <h2>${routes(service)}${service.Name} <span class="quiet">${well} of ${plural(all.length, 'instance')} healthy</span></h2>
    <table class="rows">
      <thead class="hidden"><tr><th>Member</th><th>Traffic</th><th>per s</th><th>State</th>${full && html`<th>Address</th><th>Weight</th><th>In flight</th><th>Actions</th>`}</tr></thead>
      <tbody>${shown.map(i => {
        const now = rates[i.Member + i.ID];
        return html`<tr key=${i.Member + i.ID}>
          <th scope="row"><${Dot} level=${level(i)}/><a href="#/members/${encodeURIComponent(i.Member)}">${i.Member}</a> ${nameOf(i) !== i.Name && html`<span class="quiet">${i.ID}</span>`}</th>
          <td class="wide"><span class="bar"><span style=${{ width: `${((now || 0) / most) * 100}%` }}></span></span></td>
          <td class="number">${now === undefined ? '' : `${rate(now)} per s`}</td>
          <td class="quiet remark">${why(i)}${i.EjectedUntil ? `, tried again at ${time(i.EjectedUntil)}` : ''}</td>
          ${full && html`<td class="wide">${i.Socket || `${i.Address}:${i.Port}`}</td><td class="number wide">weight ${i.Weight}</td><td class="number wide">${inFlight(i)}</td><td class="buttons">${!onGone(i) && html`<${Weight} i=${i}/><${Actions} i=${i}/>`}</td>`}
        </tr>`;
      })}</tbody>
    </table>
    ${others > 0 && html`<p class="quiet">${plural(others, shown.length ? 'other instance' : 'instance')} ${others === 1 ? 'is' : 'are'} as usual. <a class="link" href="#/services">Show all</a></p>`}
    ${full && balance && html`
      ${balance.Even && balance.Clients > 0 && html`<p>Every instance has about its share of the ${plural(balance.Clients, 'user')}.</p>`}
      ${balance.Reasons.length > 0 && html`<ul>${balance.Reasons.map(r => html`<li key=${r}>${r}</li>`)}</ul>`}
      ${!balance.Even && html`<p class="buttons"><${Action} name="Even it out" path=${balance.Rebalance ? '/v1/ring/rebalance' : balanceOf(service.Name)}
        progress=${evened(service.Name)} done="every instance has its share of the users."
        explain="Users move from instances with too many to the others: first those that are idle, after half a minute others, too. They keep their sessions."/></p>`}`}
  </section>`;
}

export function Services({ full }) {
  if (!cluster.services.length) {
    return html`<section><h2>Services</h2><p class="quiet">There is none yet. Your application on port 8080 becomes one with <code>rondel agent -service=shop:8080</code>.</p></section>`;
  }
  return cluster.services.map(s => html`<${Service} key=${s.Name} service=${s} full=${full}/>`);
}
