import type { IncomingHttpHeaders } from 'node:http';

export interface StoreOptions {
  /** Agents, as an array or separated by commas; the first that responds is used. Default: RONDEL_HTTP_ADDR, else 127.0.0.1:8700. */
  addresses?: string | string[];
  /** Milliseconds for one operation, with all repetitions. Default: 10000. */
  timeout?: number;
  /** The group by which operators find this site's sessions. */
  site?: string;
}

/** No agent has responded, or an agent has refused a request. */
export class RondelError extends Error {
  /** The code of the API, such as session_too_large, or ENOENT if the session was destroyed or regenerated during the request. */
  code: string;
}

/** What both stores have beside the methods that their framework calls. */
export interface RondelMethods {
  /** Adds to a number of the request's session, once however often the proxy repeats the request. */
  increment(request: { headers: IncomingHttpHeaders }, name: string, by?: number): Promise<number>;
  /** Appends to a list of the request's session, once however often the proxy repeats the request. */
  append<T>(request: { headers: IncomingHttpHeaders }, name: string, value: T): Promise<T[]>;
  /** Names the user of the request's session for operators. With Passport that is not needed. */
  setPrincipal(request: { headers: IncomingHttpHeaders }, name: string): void;
  /** Closes the connections to the agents. */
  close(): void;
}
