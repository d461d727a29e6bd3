import { passkeyCallbacks, RELYING_PARTY } from '../../compat/embedded/passkeys.ts';

type Json = ReturnType<typeof JSON.parse>;

/**
 * Creates a fake passkey authenticator.
 * @returns the arguments that an embedded call needs to create a passkey with it
 */
export function newAuthenticator(): Json {
  const callbacks = Object.entries(passkeyCallbacks()).map(([name, ask]) => [
    name,
    async (options: string) => JSON.stringify(await ask(JSON.parse(options) as never)),
  ]);
  const names = { name: 'phone', relyingParty: RELYING_PARTY, user: { name: 'a', displayName: 'A' } };
  return { ...names, ...Object.fromEntries(callbacks) };
}
