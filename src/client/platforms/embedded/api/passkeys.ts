/** The parameters of the calls for passkeys. Their callbacks take and return WebAuthn's JSON. */
import { fail } from '#protocol/base';
import { jsonAuthenticators } from '../../../vault/passkeys/json-authenticators.ts';
import type { Authenticators } from '../../../vault/passkeys/webauthn.ts';
import { abortable } from '../../../vault/transport/abort.ts';
import { callback, list, nullable, optional, record, string } from './describe.ts';

type AskPasskey = (options: string) => Promise<string | null>;

/** @param signal ends the wait for the app, which may never answer a call that it has cancelled */
export function authenticatorsOf(signal: AbortSignal, get: AskPasskey, create?: AskPasskey): Authenticators {
  const inJson =
    (ask: AskPasskey | undefined) =>
    async (options: object): Promise<unknown> => {
      const text = await abortable(async () => ask?.(JSON.stringify(options)), signal);
      try {
        return JSON.parse(text ?? 'null');
      } catch {
        // The parser's message would quote the text, which has the passkey's secret value.
        return fail('passkey-unsuitable', 'the callback for a passkey must return JSON');
      }
    };
  return jsonAuthenticators({ create: inJson(create), get: inJson(get) });
}

const askPasskey = callback(string, nullable(string));
const getPasskey = [
  askPasskey,
  "Takes WebAuthn's request options as JSON, and gives the response as JSON.",
] as const;
export const newPasskey = {
  name: [string, "The person's name for the passkey. Nodes can read it."],
  relyingParty: record('RelyingParty', 'Your domain, and a name to show.', { id: string, name: string }),
  user: record('PasskeyUser', 'The names of the account and the person.', {
    name: string,
    displayName: string,
  }),
  origins: [optional(list(string)), "Who may use it. By default this app, and the profile's origins."],
} as const;
export const passkeyCallbacks = {
  createPasskey: [askPasskey, "Takes WebAuthn's creation options as JSON, and gives the response as JSON."],
  getPasskey,
} as const;
export const passkeyToUse = {
  relyingParty: [optional(string), 'The domain. By default that of the first passkey.'],
  getPasskey,
} as const;
