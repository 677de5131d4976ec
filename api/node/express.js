import session from 'express-session';
import { hideRead, store } from './store.js';

export { RondelError } from './client.js';

/** A store for express-session. */
export class RondelStore extends store(session.Store) {
  createSession(request, data) {
    return hideRead(super.createSession(request, data));
  }
}
