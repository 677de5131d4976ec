const AsyncFunction = Object.getPrototypeOf(async () => {}).constructor;

/**
 * Runs the code in RECIPE, which comes from redis.md, and returns its client.
 * @param {Record<string, unknown>} imports what the code needs, by name
 * @returns {Promise<unknown>}
 */
export function clientOfRecipe(imports) {
  return new AsyncFunction(...Object.keys(imports), `${process.env.RECIPE}; return client;`)(...Object.values(imports));
}
