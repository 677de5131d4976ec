import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);

/**
 * Returns the module of the store. That for Express also serves Fastify, but needs express-session.
 * @returns {string}
 */
function storeModule() {
  try {
    require.resolve('express-session');
    return './express.js';
  } catch {
    return './fastify.js';
  }
}

export const { RondelStore, RondelError } = require(storeModule());
