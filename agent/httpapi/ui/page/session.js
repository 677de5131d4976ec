// The story of one session: where it is, and why its last request went where it went.
import { html, useEffect, useState } from './vendor/preact.js';
import { get } from './cluster.js';
import { Ago, time } from './parts.js';

const words = { owner: 'serves it', copy: 'has a copy', missing: 'has nothing', ended: 'knows that it has ended', silent: 'does not respond' };

export function Session({ id }) {
  const [state, setState] = useState({});
  const [token, setToken] = useState(sessionStorage.getItem('token'));
  useEffect(() => {
    setState({});
    setContents(null);
    get(`/v1/sessions/${encodeURIComponent(id)}/explain`).then(session => setState({ session }), error => setState({ error }));
  }, [id, token]);
  const [contents, setContents] = useState(null);
  const show = () => get(`/v1/sessions/${encodeURIComponent(session.ID)}`).then(s => setContents(s.Encoded ? { Attributes: s.Attributes, Encoded: s.Encoded } : s.Attributes), failure => setContents({ Error: failure.message }));
  const takeToken = event => {
    event.preventDefault();
    const text = event.target.elements.token.value.trim();
    sessionStorage.setItem('token', text);
    setToken(text);
  };
  const { session, error } = state;
  if (error) return html`<h1>Session</h1><p role="alert">${error.message}</p>
    ${[401, 403].includes(error.status) && html`<form onSubmit=${takeToken}>
      <label>Token <input name="token" type="password" autocomplete="off" required/></label> <button>Show the session</button>
    </form>`}`;
  if (!session) return html`<h1>Session</h1><p class="quiet">Asking its members …</p>`;
  return html`
    <h1>${session.Summary}</h1>
    <p class="quiet id">${session.ID}</p>
    <h2>Copies</h2>
    <table>
      <thead><tr><th>Member</th><th>Is</th><th class="number">Version</th></tr></thead>
      <tbody>${session.Copies.map(c => html`<tr key=${c.Member}><th scope="row">${c.Member}</th><td>${words[c.State]}</td><td class="number">${c.Version || '–'}</td></tr>`)}</tbody>
    </table>
    ${session.Last && html`<h2>Last request</h2><p><${Ago} since=${session.Last.Time}/> ${session.Last.Text}.</p>`}
    ${sessionStorage.getItem('token') && html`<h2>Contents</h2>${contents
      ? html`<pre>${JSON.stringify(contents, null, 2)}</pre>` : html`<p class="buttons"><button type="button" onClick=${show}>Show them</button></p>`}`}
    ${session.Moves.length > 0 && html`<h2>Moves</h2><table><tbody>
      ${session.Moves.map(m => html`<tr key=${m.Time}><td class="quiet number">${time(m.Time)}</td><td>${m.To} took over from ${m.From}</td></tr>`)}
    </tbody></table>`}`;
}
