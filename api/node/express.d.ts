import { type SessionData, Store } from 'express-session';
import type { RondelMethods, StoreOptions } from './types.js';

export { RondelError, type StoreOptions } from './types.js';

/** A store for express-session. */
export class RondelStore extends Store {
  constructor(options?: StoreOptions);
  get(id: string, done: (error: any, session?: SessionData | null) => void): void;
  set(id: string, session: SessionData, done?: (error?: any) => void): void;
  /** For @fastify/session: saves like set, but fails with ENOENT unless the stored session has this generation. */
  compareAndSet(id: string, expectedGeneration: string, session: object, done: (error?: any) => void): void;
  destroy(id: string, done?: (error?: any) => void): void;
}
export interface RondelStore extends RondelMethods {}
