// The story of one session: where it is, and why its last request went where it went.
import { html, useEffect, useState } from './vendor/preact.js';
import { get, pause } from './cluster.js';
import { Ago, Token, moment, needsToken, withCode } from './parts.js';

const words = { owner: 'serves it', copy: 'has a copy', missing: 'has nothing', ended: 'knows that it has ended', silent: 'does not respond' };

const askEvery = 3000;

// A browser would take dots for a part of the path, and the agent ignores quotes.
const explain = text => get(`/v1/sessions/${encodeURIComponent(/^\.+$/.test(text) ? `"${text}"` : text)}/explain`, AbortSignal.timeout(10000));

// useSession searches once for each of some tries, and then keeps asking for the session that it has found.
function useSession(text, tries) {
  const [state, setState] = useState({});
  useEffect(() => {
    let isShown = true;
    const show = next => isShown && setState(next);
    (async () => {
      const first = await explain(text || '.');
      if (isShown) history.replaceState(null, '', `#/sessions/${encodeURIComponent(first.ID)}`);
      show({ session: first });
      for (await pause(askEvery); isShown; await pause(askEvery)) {
        show(await explain(first.ID).then(now => ({ session: { ...now, Others: first.Others } }), error => ({ error })));
      }
    })().catch(error => show({ error }));
    return () => { isShown = false; };
  }, [tries]);
  return state;
}

export function Session({ text }) {
  const [tries, setTries] = useState(0);
  const { session, error } = useSession(text, tries);
  const [contents, setContents] = useState(null);
  const show = () => get(`/v1/sessions/${encodeURIComponent(session.ID)}`).then(s => setContents(s.Encoded ? { Attributes: s.Attributes, Encoded: s.Encoded } : s.Attributes), failure => setContents({ Error: failure.message }));
  const tryAgain = event => {
    event.preventDefault();
    setTries(tries + 1);
  };
  if (needsToken(error)) {
    return html`<h1>Session</h1>
      <p role="alert">To look for an application's cookie, a Redis key or a user's name, you need a valid token of an operator.</p>
      <form onSubmit=${tryAgain}><${Token}/><p class="buttons"><button>Show the session</button></p></form>`;
  }
  if (error) return html`<h1>Session</h1><p role="alert">${withCode(error.message.replace(/^./, first => first.toUpperCase()))}</p>`;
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
    ${session.Others && html`<h2>Also found</h2><ul>${session.Others.map(id => html`<li class="id"><a class="link" href="#/sessions/${encodeURIComponent(id)}">${id}</a></li>`)}</ul>`}
    ${session.Moves.length > 0 && html`<h2>Moves</h2><table><tbody>
      ${session.Moves.map(m => html`<tr key=${m.Time}><td class="quiet number">${moment(m.Time)}</td><td>${m.To} took over from ${m.From}</td></tr>`)}
    </tbody></table>`}`;
}
