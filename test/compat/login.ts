import type { LoginRequest } from '../../src/client/index.ts';

/** An app's login at the account service of a development fleet. */
export function loginAt(accounts: string, user: string) {
  return async ({ clientKey }: LoginRequest): Promise<string> => {
    const answer = await fetch(`${accounts}/login`, {
      method: 'POST',
      // The service may close an idle connection at the moment at which it is used again.
      headers: { connection: 'close' },
      body: JSON.stringify({ user, clientKey }),
    });
    return ((await answer.json()) as { pass: string }).pass;
  };
}
