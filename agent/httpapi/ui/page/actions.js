// Actions change the cluster. Each says first what will happen, and then shows its progress until
// it is done.
import { html, useEffect, useRef, useState } from './vendor/preact.js';
import { pause, request } from './cluster.js';
import { Token, needsToken, withCode } from './parts.js';

let begin;

// Action is a button that asks before it acts. The action has a name, and explain says what will
// happen. A request with path and method starts it; if the user sets a number, that is the field
// { field, value, max } of its body. Then progress(number, seconds since the start) is called each
// second, and returns how much is left, and what, in words. At the end, done is shown.
export const Action = action => html`<button type="button" onClick=${() => begin(action)}>${action.name}</button>`;

// Dialog shows the action that the user has chosen, also if its button disappears meanwhile.
export function Dialog() {
  const [action, choose] = useState(null);
  begin = choose;
  return action && html`<${Confirm} ...${action} close=${() => choose(null)}/>`;
}

function Confirm({ name, explain, path, method = 'PUT', number, progress, done, close }) {
  const dialog = useRef();
  const input = useRef();
  const [state, setState] = useState({});
  useEffect(() => { dialog.current.showModal(); }, []);
  const follow = async value => {
    const began = Date.now();
    let most = 1;
    while (dialog.current) {
      const now = await progress(value, (Date.now() - began) / 1000).catch(error => ({ left: most, text: error.message }));
      if (!now.left) return setState({ done: true });
      most = Math.max(most, now.left);
      setState({ working: true, text: now.text, share: most > 1 ? 1 - now.left / most : undefined });
      await pause(1000);
    }
  };
  const act = async event => {
    event.preventDefault();
    const value = Number(input.current?.value);
    setState({ working: true, text: 'Asking the agent …' });
    try {
      await request(method, path, number && { [number.field]: value });
    } catch (error) {
      return setState({ error });
    }
    return follow(value);
  };
  const { working, error } = state;
  return html`<dialog ref=${dialog} onClose=${close} aria-label=${name}>
    <form onSubmit=${act}>
      <h2>${name}</h2>
      <p role="status">${state.done ? `Done: ${done}` : working ? state.text : explain}</p>
      ${working && html`<progress value=${state.share} aria-label="Progress"></progress>`}
      ${number && !working && !state.done && html`<label>${number.field} <input ref=${input} type="number" min="0" max=${number.max} required defaultValue=${number.value}/></label>`}
      ${error && html`<p class="problem" role="alert">${needsToken(error) ? 'This needs a valid token of an operator.' : withCode(error.message)}</p>`}
      ${needsToken(error) && html`<${Token}/>`}
      <p class="buttons">
        ${!working && !state.done && html`<button class="main">${name}</button>`}
        <button type="button" onClick=${() => dialog.current.close()}>${working || state.done ? 'Close' : 'Cancel'}</button>
      </p>
    </form>
  </dialog>`;
}
