/**
 * `vault.json`, beside the page: which fleet its people's keys are in, and where they sign in. Whoever serves
 * the page writes it, and decides with it which fleet the page trusts, as with the page itself.
 */
import * as v from '#protocol/schema';
import { setClock } from './clock.ts';

const shared = {
  /** The organisation whose accounts these are, as the nodes know it. */
  tenant: v.string(),
  /**
   * OpenID Connect: the provider's issuer, and what it calls this page. The provider must send people back to
   * the page's address after signing in, and after signing out.
   */
  issuer: v.url(),
  clientId: v.string(),
  scope: v.optional(v.string(), 'openid'),
  /** For providers that must be asked for the nodes' audience, such as Auth0. */
  audience: v.exactOptional(v.string()),
  /** The claim that names the account, if the nodes take another than `sub`. */
  subjectClaim: v.exactOptional(v.string()),
  /** Origins that may use each new passkey besides this page, such as that of an Android app. */
  passkeyOrigins: v.exactOptional(v.array(v.string())),
  /** Where access tokens come from if the provider cannot make them: an exchange (docs/integrate/exchange.md). */
  exchange: v.exactOptional(v.url()),
  /** Accept software tokens. */
  allowSimulated: v.optional(v.boolean(), false),
  /** Reach the nodes through the page's own server, below this path: for development. */
  relay: v.exactOptional(v.string()),
};
/** Pins the fleet entry's line. */
const pinned = v.strictObject({ ...shared, entry: v.string() });
/** Has the text of root.json, and addresses of nodes. */
const overTheAir = v.strictObject({
  ...shared,
  root: v.string(),
  urls: v.array(v.url()),
  minCosigners: v.exactOptional(v.int()),
  thirdParties: v.exactOptional(v.int()),
  allowTpmOnly: v.exactOptional(v.boolean()),
  custody: v.exactOptional(v.literal('tpm')),
});
// Choose the form by its key, so that an error can say what is wrong with that form.
const settings = v.lazy((value) => (Object.hasOwn(value ?? {}, 'entry') ? pinned : overTheAir));

export type Settings = v.Output<typeof settings> & { readonly clockSkewSeconds: number };

/**
 * Fetches the web client's settings, vault.json.
 * @throws when the page's server has none, or another
 */
export async function loadSettings(): Promise<Settings> {
  const response = await fetch('vault.json', { cache: 'no-store' });
  if (!response.ok) throw new Error(`vault.json: the server answers with status ${response.status}`);
  const clockSkewSeconds = setClock(response.headers);
  const read = v.examine(settings, await response.json());
  if (!read.success)
    throw new Error(`vault.json: ${v.describeIssue(v.likeliestCause(read.issues), 'the file')}`);
  return { ...read.output, clockSkewSeconds };
}

/** Returns the settings that are the SDK's profile. The others are about the login and the page. */
export function profileIn({
  issuer,
  clientId,
  scope,
  audience,
  relay,
  clockSkewSeconds,
  ...profile
}: Settings): object {
  return profile;
}
