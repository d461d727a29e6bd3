/**
 * A `fetch` that trusts your own certification authority, for fleets whose certificates the system does not
 * trust.
 */

/** A `fetch` with its own connections. */
export interface Web {
  /** Makes a request, as the global `fetch` does. */
  readonly fetch: (url: string, init: RequestInit) => Promise<Response>;
  /**
   * Closes all connections.
   * @example
   * const status = await client.status(PASSCODE).finally(() => web.close());
   */
  close(): Promise<void>;
}

/**
 * Makes a `fetch` that trusts your own certification authority. It goes through the proxy that `HTTPS_PROXY`
 * and `HTTP_PROXY` name, except to the hosts in `NO_PROXY`.
 * @param ca certificates in PEM; by default the system's authorities
 * @returns `fetch` for the options of a client, and `close`, which you call when you are done
 * @throws nothing: it opens no connection before the first request
 * @example
 * const web = fetchWith(await readFile('ca.pem', 'utf8'));
 * new VaultClient({ ...options, fetch: web.fetch });
 */
export function fetchWith(ca?: string): Web {
  let opened: ReturnType<typeof open> | undefined;
  return {
    fetch: async (url, init) => {
      opened ??= open(ca);
      const { agent, fetch } = await opened;
      return fetch(url, { ...init, dispatcher: agent } as Parameters<
        typeof fetch
      >[1]) as unknown as Promise<Response>;
    },
    // `close` would wait ten seconds for the handshake of a node that hangs, although nobody needs its answer
    // any more.
    close: async () => (await opened)?.agent.destroy(),
  };
}

/**
 * For each node. Requests beyond this wait here, where no node can refuse them, and may time out after their
 * guess was counted. Nodes take twice as many from one address.
 */
const CONNECTIONS_MAX = 64;

/** Loads undici with the first request. It takes as long as a whole command that makes none. */
async function open(ca: string | undefined) {
  const { EnvHttpProxyAgent, fetch } = await import('undici');
  const trust = ca === undefined ? {} : { ca };
  return {
    agent: new EnvHttpProxyAgent({ connect: trust, requestTls: trust, connections: CONNECTIONS_MAX }),
    fetch,
  };
}
