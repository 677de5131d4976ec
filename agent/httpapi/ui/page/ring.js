// The ring: outside, each member's share of the slots in the order of the ring; inside, whose
// copies it holds. The share of a dead member is hatched, and filled by those that serve it.
import { html, useState } from './vendor/preact.js';
import { absence, cluster, get, isGone } from './cluster.js';
import { colour, count, plural } from './parts.js';

const point = (angle, radius) => `${(Math.sin(angle) * radius).toFixed(2)} ${(-Math.cos(angle) * radius).toFixed(2)}`;

// arc is a piece of a ring between two angles and two radii.
function arc(from, to, inner, outer) {
  if (to - from > 6.28) to = from + 6.28;
  const large = to - from > Math.PI ? 1 : 0;
  return `M${point(from, outer)}A${outer} ${outer} 0 ${large} 1 ${point(to, outer)}L${point(to, inner)}A${inner} ${inner} 0 ${large} 0 ${point(from, inner)}Z`;
}

// pieces cuts a member's arc into one piece for each name, as large as its count.
function pieces(counts, from, to) {
  const entries = Object.entries(counts).sort(([a], [b]) => (a < b ? -1 : 1));
  const all = entries.reduce((sum, [, n]) => sum + n, 0) || 1;
  let at = from;
  return entries.map(([name, n]) => {
    const piece = { name, from: at, to: at + ((to - from) * n) / all };
    at = piece.to;
    return piece;
  });
}

// moving says how many slots still have to move.
export async function moving() {
  const { Moving, Stalled = 0 } = await get('/v1/ring');
  const left = Moving + Stalled;
  return { left, text: `${plural(left, 'slot')} still ${left === 1 ? 'has' : 'have'} to move.` };
}

export function Ring() {
  const [chosen, choose] = useState(null);
  const { Members, Leader } = cluster.ring;
  const slots = Members.reduce((sum, m) => sum + m.Slots, 0) || 1;
  const sessions = cluster.summary.Sessions;
  const labelled = Members.length <= 16;
  const detailed = Members.length <= 8;
  let angle = 0;
  const shares = Members.filter(m => m.Slots > 0).map(m => {
    const from = angle;
    angle += (m.Slots / slots) * 2 * Math.PI;
    return { ...m, from, to: angle, gone: isGone(m) };
  });
  const gap = shares.length > 1 ? Math.min(0.012, 0.5 / shares.length) : 0;
  const dim = name => (chosen && chosen !== name ? 'dim' : '');
  const one = Members.find(m => m.Name === chosen);
  const middle = one
    ? [isGone(one) ? '–' : count(one.Sessions), `sessions at ${one.Name}`, `copies for ${Object.keys(one.HoldsFor).sort().join(', ') || 'nobody'}`]
    : [sessions === undefined ? '–' : count(sessions), sessions === 1 ? 'session' : 'sessions', cluster.ring.Moving ? `${count(cluster.ring.Moving)} slots are moving` : ''];
  return html`<svg class="ring" viewBox="-255 -180 510 360" role="group" aria-label="The ring">
    <defs><pattern id="hatch" width="5" height="5" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><path d="M0 0V5" stroke="var(--quiet)" stroke-width="1.6"/></pattern></defs>
    ${shares.map(m => html`<a key=${m.Name} href="#/members/${encodeURIComponent(m.Name)}" class=${dim(m.Name)}
      aria-label="${m.Name}: ${m.Slots} slots, ${m.gone ? absence(m.Name) : m.State}"
      onMouseEnter=${() => choose(m.Name)} onMouseLeave=${() => choose(null)} onFocus=${() => choose(m.Name)} onBlur=${() => choose(null)}>
      <path d=${arc(m.from + gap, m.to - gap, 102, 126)} fill=${m.gone ? 'url(#hatch)' : colour(m.Name)}/>
      ${pieces(m.ServedBy, m.from + gap, m.to - gap).filter(p => p.name !== m.Name && !isGone({ Name: p.name })).map(p => html`<path key=${p.name} d=${arc(p.from, p.to, 107, 121)} fill=${colour(p.name)} stroke="var(--ground)"/>`)}
      ${pieces(m.HoldsFor, m.from + gap, m.to - gap).map(p => html`<path key=${p.name} class="copy ${chosen === p.name ? 'lit' : ''}" d=${arc(p.from, p.to, 91, 96)} fill=${colour(p.name)}/>`)}
    </a>`)}
    ${labelled && shares.map(m => {
      const at = (m.from + m.to) / 2;
      const side = Math.abs(Math.sin(at)) < 0.3 ? 'middle' : Math.sin(at) > 0 ? 'start' : 'end';
      const [x, y] = point(at, 142).split(' ');
      return html`<text key=${m.Name} x=${x} y=${+y + (Math.cos(at) > 0.8 ? -10 : Math.cos(at) < -0.8 ? 12 : 0)} text-anchor=${side}>
        <tspan>${m.Name}</tspan><tspan class="quiet" x=${x} dy="15">${m.gone ? absence(m.Name) : [detailed && `${m.Slots} slots`, m.Name === Leader && 'leader'].filter(Boolean).join(', ')}</tspan></text>`;
    })}
    <text class="total" text-anchor="middle" y="2">${middle[0]}</text>
    <text class="quiet" text-anchor="middle" y="22">${middle[1]}</text>
    <text class="quiet" text-anchor="middle" y="38">${middle[2]}</text>
  </svg>`;
}
