// Converts the entries of a session to attributes, and back.
import { createHash } from 'node:crypto';

/** @typedef {{ expires?: Date | string | null, originalMaxAge?: unknown, originalExpires?: unknown }} Cookie */

/** Begins the names of attributes that hold an entry as the JSON text of [name, value]. */
const WRAPPED = '$entry:';

/** The API's limit for the name of an attribute, in bytes. */
const MAX_NAME = 1024;

/** The API's longest duration, ten years, in seconds. */
export const LONGEST = 10 * 365 * 24 * 3600;

/** A cookie that expires within so many milliseconds of its maxAge from now has no date of its own. */
const TOLERANCE = 60000;

/**
 * Returns the JSON text of each attribute.
 * @param {Record<string, unknown>} session
 * @returns {Map<string, string>}
 */
export function toAttributes(session) {
  const attributes = new Map();
  for (const [name, value] of Object.entries(session)) {
    const text = JSON.stringify(value);
    if (text === undefined) continue;
    if (name === 'cookie' && value) {
      attributes.set(name, JSON.stringify(withoutRollingExpiry(JSON.parse(text))));
    } else if (isPlain(name, text)) {
      attributes.set(name, text);
    } else {
      const key = JSON.stringify(name);
      attributes.set(WRAPPED + createHash('sha256').update(key).digest('base64url'), JSON.stringify(`[${key},${text}]`));
    }
  }
  return attributes;
}

/**
 * Returns the entries, or null if the cookie has expired.
 * @param {Record<string, unknown>} attributes
 * @param {number} expires when the agents let the session expire
 * @returns {Record<string, unknown> | null}
 */
export function toSession(attributes, expires) {
  const all = Object.entries(attributes);
  const wrapped = all.filter(([name]) => name.startsWith(WRAPPED)).map(([, text]) => JSON.parse(String(text)));
  const session = Object.fromEntries([...wrapped, ...all.filter(([name]) => !name.startsWith(WRAPPED))]);
  const { cookie } = session;
  if (cookie?.expires) return timeLeft(cookie) <= 0 ? null : session;
  if (typeof cookie?.originalMaxAge === 'number') {
    session.cookie = { ...cookie, expires: new Date(Math.min(expires, Date.now() + cookie.originalMaxAge)).toISOString() };
  }
  return session;
}

/**
 * Returns the TTL of a session with this cookie, or nothing if the cookie lasts until the browser closes.
 * @param {Cookie} [cookie]
 * @returns {string | undefined}
 */
export function lifetime(cookie) {
  const times = [cookie?.originalMaxAge, cookie && timeLeft(cookie)].filter(Number.isFinite).map(Number);
  return times.length > 0 ? `${Math.min(LONGEST, Math.ceil(Math.max(1, ...times) / 1000))}s` : undefined;
}

/**
 * Reports whether the API stores an entry as it is. It takes null for a removal, and Base64 with ContentType for bytes.
 * @param {string} name
 * @param {string} text
 * @returns {boolean}
 */
function isPlain(name, text) {
  const validName = name !== '' && name.isWellFormed() && Buffer.byteLength(name) <= MAX_NAME && !name.startsWith(WRAPPED);
  return validName && text !== 'null' && !/^\{"(Base64|ContentType)":/.test(text);
}

/**
 * Leaves out a date that follows from maxAge: each request moves it, and would have to write the session.
 * @param {Cookie} cookie
 * @returns {Cookie}
 */
function withoutRollingExpiry(cookie) {
  const left = timeLeft(cookie);
  const rolls = typeof cookie.originalMaxAge === 'number' && left > 0 && Math.abs(left - cookie.originalMaxAge) < TOLERANCE;
  return { ...cookie, expires: rolls ? undefined : cookie.expires, originalExpires: undefined };
}

/**
 * @param {Cookie} cookie
 * @returns {number} milliseconds, or NaN without a date
 */
function timeLeft(cookie) {
  return cookie.expires ? new Date(cookie.expires).getTime() - Date.now() : NaN;
}
