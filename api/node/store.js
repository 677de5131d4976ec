import { createHash, randomUUID } from 'node:crypto';
import { Client, RondelError } from './client.js';
import { LONGEST, lifetime, toAttributes, toSession } from './entries.js';

/** The entry of a session that has its Read. It is never sent. */
const READ = '$read';

/** Both frameworks know no maximum age, only the time since the last use. */
const MAX_AGE = `${LONGEST}s`;

/** The attributes that the agents had when a request read or last saved its session. */
class Read {
  #id;
  #attributes;

  constructor(id, attributes) {
    this.#id = id;
    this.#attributes = attributes;
  }

  /** Returns nothing for a Read that the application has copied from another session, as at a login. */
  static of(id, session) {
    const read = session?.[READ];
    return read instanceof Read && read.#id === id ? read.#attributes : undefined;
  }

  /** Keeps it out of the session's JSON. */
  toJSON() {}
}

/**
 * Adds the methods of a session store to a class. Each top-level entry of a session is an attribute
 * in Rondel, and only the entries that a request has changed are sent, so parallel requests of one
 * user keep each other's changes.
 */
export const store = (Base) => class extends Base {
  #client;
  #changes = new WeakMap(); // how many increments and the like a request has sent

  /**
   * @param {object} [options]
   * @param {string|string[]} [options.addresses] agents; the first that responds is used
   * @param {number} [options.timeout] milliseconds for one operation, with all repetitions
   */
  constructor(options) {
    super();
    this.#client = new Client(options);
  }

  get(id, done) {
    callBack(done, async () => {
      const found = await this.#client.request('GET', path(id));
      const session = found && toSession(found.Attributes, Date.parse(found.Expires));
      if (!session) return null;
      const attributes = new Map(Object.entries(found.Attributes).map(([name, value]) => [name, JSON.stringify(value)]));
      return { ...session, [READ]: new Read(id, attributes) }; // the frameworks copy only enumerable entries
    });
  }

  set(id, session, done) {
    callBack(done, async () => {
      if (!(await this.#save(id, session))) await this.#client.request('POST', `${path(id)}/touch`);
    });
  }

  /** Restarts the idle time, and saves the cookie: express-session does not call set for a change of it. */
  touch(id, session, done) {
    callBack(done, async () => {
      const read = Read.of(id, session);
      const cookie = toAttributes({ cookie: session?.cookie }).get('cookie');
      const exists = await this.#client.request('POST', `${path(id)}/touch`);
      if (exists && cookie && cookie !== read?.get('cookie')) {
        await this.#write('PATCH', id, session, [['cookie', cookie]]);
        read?.set('cookie', cookie);
      }
    });
  }

  destroy(id, done) {
    callBack(done, () => this.#client.request('DELETE', path(id)));
  }

  /** Adds to a number of the request's session, once however often the proxy repeats the request. */
  async increment(request, name, by = 1) {
    const { Value } = await this.#change(request, name, 'incr', { By: by });
    return this.#keep(request, name, Value);
  }

  /** Appends to a list of the request's session, once however often the proxy repeats the request. */
  async append(request, name, value) {
    await this.#change(request, name, 'append', { Value: value });
    return this.#keep(request, name, [...(request.session[name] ?? []), value]);
  }

  /** Closes the connections to the agents. */
  close() {
    this.#client.close();
  }

  /** Sends the entries that have changed, and returns whether there were any. */
  async #save(id, session) {
    const attributes = toAttributes(session);
    const read = Read.of(id, session);
    const changes = difference(read ?? new Map(), attributes);
    if (read && changes.length === 0) return false;
    // A session that has ended since it was read, as by a log-out, stays so.
    await this.#write(read ? 'PATCH' : 'PUT', id, session, changes);
    Object.defineProperty(session, READ, { value: new Read(id, attributes), enumerable: false, writable: true, configurable: true });
    return true;
  }

  #write(method, id, session, changes) {
    const Attributes = Object.fromEntries(changes.map(([name, text]) => [name, JSON.parse(text)]));
    return this.#client.request(method, path(id), { Attributes, TTL: lifetime(session.cookie), MaxAge: MAX_AGE }, randomUUID());
  }

  async #change(request, name, operation, body) {
    const id = idOf(request);
    await this.#save(id, request.session); // what this request has changed comes first
    const n = (this.#changes.get(request) ?? 0) + 1;
    this.#changes.set(request, n);
    const key = `${request.headers['rondel-request-id'] ?? randomUUID()}-${n}`;
    const response = await this.#client.request('POST', `${path(id)}/attributes/${encodeURIComponent(name)}/${operation}`, body, key);
    if (!response) throw new RondelError('session: it has ended during the request; the user may have logged out in another one');
    return response;
  }

  // The agent has the value, so set need not send it.
  #keep(request, name, value) {
    request.session[name] = value;
    Read.of(idOf(request), request.session)?.set(name, JSON.stringify(value));
    return value;
  }
};

/** Hides the store's own entry from Object.keys and the like. */
export const hideRead = (session) => (READ in session ? Object.defineProperty(session, READ, { enumerable: false }) : session);

const idOf = (request) => request.sessionID ?? request.session.sessionId;

/** Both frameworks choose the id before they ask the store. A hash stands for one that the API would reject. */
const path = (id) => `/app:${/^[\w-]{16,128}$/.test(id) ? id : createHash('sha256').update(String(id)).digest('hex')}`;

async function callBack(done = () => {}, action) {
  let result;
  try {
    result = await action();
  } catch (error) {
    return done(error);
  }
  done(null, result);
}

/** Returns the attributes that differ from what was read; null removes one. */
function difference(read, attributes) {
  const removed = [...read.keys()].filter((name) => !attributes.has(name)).map((name) => [name, 'null']);
  return [...removed, ...[...attributes].filter(([name, text]) => text !== read.get(name))];
}
