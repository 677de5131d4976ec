// Small parts that several pages use.
import { html, useEffect, useRef, useState } from './vendor/preact.js';
import { cluster } from './cluster.js';

const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });
const tenth = new Intl.NumberFormat('en-US', { minimumFractionDigits: 1, maximumFractionDigits: 1 });

export const count = n => whole.format(n);
export const rate = n => (n > 0 && n < 10 ? tenth.format(n) : whole.format(n));
export const percent = share => `${whole.format(share * 100)} %`;
export const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? '' : 's'}`;

export function duration(seconds) {
  if (seconds < 100) return plural(Math.max(0, Math.round(seconds)), 'second');
  if (seconds < 6000) return plural(Math.round(seconds / 60), 'minute');
  if (seconds < 172800) return plural(Math.round(seconds / 3600), 'hour');
  return plural(Math.round(seconds / 86400), 'day');
}

export const time = at => new Date(at).toLocaleTimeString('en-GB');

export const moment = at => `${new Date(at).toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })} ${time(at)}`;

// Ago says how long ago something was, and counts on by itself.
export function Ago({ since, text = time => `${time} ago` }) {
  const [, tick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => tick(n => n + 1), 1000);
    return () => clearInterval(timer);
  }, []);
  return html`<span class="figures">${text(duration((Date.now() - new Date(since)) / 1000))}</span>`;
}

// withCode shows what stands between backticks as code.
export const withCode = (text = '') => text.split('`').map((part, i) => (i % 2 ? html`<code>${part}</code>` : part));

// Token asks for a token, and keeps it for this tab.
export const Token = () => html`<label>Token, from <code>sudo rondel token create -role=operator</code>
  <input type="password" autocomplete="off" required onInput=${event => sessionStorage.setItem('token', event.target.value.trim())}/></label>`;

// needsToken reports whether an operator's token would help against an error.
export const needsToken = error => [401, 403].includes(error?.status);

const words = { passing: 'healthy', warning: 'impaired', critical: 'not healthy' };

// Dot shows a level by colour and shape, and says it.
export const Dot = ({ level, word }) => html`<span class="dot ${level}" role="img" aria-label=${word || words[level]}></span>`;

// Colours of members: muted, of equal weight, in the order of the ring.
const palette = ['#4a6a94', '#6c909e', '#8c9d79', '#b38568', '#8b7799', '#b3994f', '#5e8f7c', '#a0697c'];

export function colour(name) {
  const at = cluster.ring.Members.findIndex(m => m.Name === name);
  return palette[(at < 0 ? 0 : at) % palette.length];
}

// Line is the history of one figure, small enough for a table.
export function Line({ values = [], most, label }) {
  const width = 168;
  const height = 22;
  const x = i => (i + 180 - values.length) * (width / 179);
  const y = v => height - 2 - (v / (most || 1)) * (height - 4);
  let path = '';
  values.forEach((v, i) => {
    if (v !== null) path += `${path && values[i - 1] !== null ? 'L' : 'M'}${x(i).toFixed(1)} ${y(v).toFixed(1)}`;
  });
  return html`<svg class="line" viewBox="0 0 ${width} ${height}" role="img" aria-label=${label}><path d=${path}/></svg>`;
}

// Chart is the history of one figure, with axes; least is the smallest top of its scale. The title
// also shows the value below the pointer.
export function Chart({ title, values = [], colour, format = rate, least = 1 }) {
  const place = useRef();
  const value = useRef();
  const plot = useRef();
  const { End, Step } = cluster.history;
  const end = new Date(End || Date.now()) / 1000;
  const step = parseFloat(Step) || 5;
  const data = [values.map((_, i) => end - (values.length - 1 - i) * step), values];
  useEffect(() => {
    const style = getComputedStyle(document.body);
    const axis = { stroke: style.getPropertyValue('--quiet'), grid: { stroke: style.getPropertyValue('--line'), width: 1 }, ticks: { show: false }, font: '12px system-ui' };
    const read = ({ cursor: { idx: i }, data: [times, values] }) => {
      value.current.textContent = i === null || i === undefined || values[i] === null ? '' : `${format(values[i])} at ${time(times[i] * 1000)}`;
    };
    plot.current = new window.uPlot({
      width: place.current.clientWidth, height: 160, legend: { show: false }, cursor: { y: false, drag: { x: false } }, hooks: { setCursor: [read] },
      scales: { x: { range: (_, low, high) => [high - 180 * step, high] }, y: { range: (_, low, high) => [0, Math.max(high * 1.1, least)] } },
      series: [{}, { stroke: colour, width: 1.5, points: { show: false } }],
      axes: [{ ...axis, incrs: [180, 300], values: (_, ticks) => ticks.map(t => time(t * 1000).slice(0, 5)) }, { ...axis, size: 56, values: (_, ticks) => ticks.map(format) }],
    }, data, place.current);
    const observer = new ResizeObserver(() => plot.current.setSize({ width: place.current.clientWidth, height: 160 }));
    observer.observe(place.current);
    return () => {
      observer.disconnect();
      plot.current.destroy();
    };
  }, []);
  useEffect(() => plot.current.setData(data), [End]);
  return html`<figure class="chart"><figcaption>${title} <span class="quiet" ref=${value}></span></figcaption><div ref=${place}></div></figure>`;
}
