/**
 * An OpenID Connect provider that others wrote and had certified (oidc-provider), and a person in a browser
 * there.
 */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import Provider from 'oidc-provider';
import { vi } from 'vitest';

export const PAGE = 'https://vault.example.org/';
export const AUDIENCE = 'https://holdfast.example.org';

const resource = { scope: '', audience: AUDIENCE, accessTokenTTL: 900, accessTokenFormat: 'jwt' };
/** Access tokens are passes as nodes want them. */
export const WITH_DPOP = {
  dPoP: { enabled: true },
  resourceIndicators: {
    enabled: true,
    defaultResource: () => AUDIENCE,
    useGrantedResource: () => true,
    getResourceServerInfo: () => resource,
  },
};

const DEVICE = 'urn:ietf:params:oauth:grant-type:device_code';

// It reminds of what a real deployment sets.
for (const method of ['info', 'warn'] as const) vi.spyOn(console, method).mockImplementation(() => undefined);

/** @param features of oidc-provider @param client what differs from a public client */
export async function startProvider(
  features: object,
  client: object = {},
): Promise<{ readonly issuer: string; close(): void }> {
  const server = createServer((request, response) => handle(request, response));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const handle = new Provider(issuer, {
    clients: [
      {
        client_id: 'vault',
        token_endpoint_auth_method: 'none',
        redirect_uris: [PAGE],
        grant_types: ['authorization_code', 'refresh_token', ...('deviceFlow' in features ? [DEVICE] : [])],
        ...client,
      },
    ],
    scopes: ['openid', 'offline_access'],
    issueRefreshToken: () => true,
    findAccount: (_: unknown, sub: string) => ({ accountId: sub, claims: () => ({ sub }) }),
    features,
  }).callback();
  return {
    issuer,
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}

/**
 * Types a name and agrees to everything, as a person does in a browser.
 * @returns where this ends: at the page, if it asked for the sign-in
 */
export async function visit(to: string, name: string): Promise<URL> {
  const cookies = new Map<string, string>();
  const go = async (url: string, form?: Record<string, string>): Promise<URL> => {
    const cookie = [...cookies].map((one) => one.join('=')).join('; ');
    const body = form && new URLSearchParams(form);
    const response = await fetch(url, {
      redirect: 'manual',
      headers: { cookie },
      ...(body && { method: 'POST', body }),
    });
    for (const set of response.headers.getSetCookie()) {
      const [, key = '', value = ''] = /^([^=]+)=([^;]*)/.exec(set) ?? [];
      cookies.set(key, value);
    }
    const next = response.headers.get('location');
    if (next !== null) return next.startsWith(PAGE) ? new URL(next) : go(new URL(next, url).href);
    const text = await response.text();
    const prompt = /name="prompt" value="(\w+)"/.exec(text)?.[1];
    if (prompt !== undefined) return go(url, { prompt, login: name, password: 'any' });
    const hidden = [...text.matchAll(/type="hidden" name="(\w+)" value="([^"]*)"/g)].map(([, key, value]) => [
      key,
      value,
    ]);
    if (hidden.length > 0) return go(url, { ...Object.fromEntries(hidden), confirm: 'yes' });
    if (!response.ok) throw new Error(`${url} answers with ${response.status}`);
    return new URL(url);
  };
  return go(to);
}
