import { EventEmitter } from 'node:events';
import type { Session } from 'fastify';
import type { RondelMethods, StoreOptions } from './types.js';

export { RondelError, type StoreOptions } from './types.js';

/** A store for @fastify/session. */
export class RondelStore extends EventEmitter {
  constructor(options?: StoreOptions);
  get(id: string, done: (error: any, session?: Session | null) => void): void;
  set(id: string, session: Session, done: (error?: any) => void): void;
  /** Saves like set, but fails with ENOENT unless the stored session has this generation. */
  compareAndSet(id: string, expectedGeneration: string, session: Session, done: (error?: any) => void): void;
  destroy(id: string, done: (error?: any) => void): void;
}
export interface RondelStore extends RondelMethods {}
