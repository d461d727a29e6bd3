/**
 * The drill: proves that a spare token opens its site's shares. For each share the token computes only k*G,
 * which is compared with the public share. So it evaluates no guess, touches no counter and stores nothing.
 * Calls block.
 */

import { uncompress } from '#platform/openssl';
import { equalBytes, type Id } from '#protocol/base';
import type { DrillShare } from '#protocol/spares';
import { asRefusal } from '../pkcs11/binding/failure.ts';
import { findToken, type OpenConfig } from '../pkcs11/binding/find.ts';
import { type CallHook, Module, type Session } from '../pkcs11/binding/pkcs11.ts';
import { chooseProfile, probeShares } from '../pkcs11/capabilities/probe.ts';
import { findKey, publicKey } from '../pkcs11/keys/keys.ts';
import { NODE_KEYS } from '../pkcs11/keys/roles.ts';
import { type Opener, opens } from '../pkcs11/shares/client-share.ts';
import { CONTEXT_BYTES } from '../pkcs11/shares/key-agreement.ts';
import type { ShareSuite } from '../pkcs11/shares/share.ts';
import { readCopies } from './copies-file.ts';

export interface DrillResult {
  readonly site: string;
  readonly opened: number;
  /** Shares with a copy that the site's token made for this spare, and that does not open. */
  readonly failed: number;
  /** Shares without a copy for this spare, or with only a depositor's copy that does not open. */
  readonly lacking: number;
}

/**
 * @param lines of a file from `holdfast node export-copies`
 * @throws `malformed` if the file is incomplete; errors of the token
 */
export function drillSpare(
  config: OpenConfig,
  lines: AsyncIterable<string> | Iterable<string>,
  hook?: CallHook,
): Promise<DrillResult> {
  return withSession(config, hook, async (session, suite) => {
    const tryShare = shareTrial(session, suite);
    const counts = { opened: 0, failed: 0, lacking: 0 };
    const site = await readCopies(lines, (node, share) => {
      counts[tryShare(node, share)] += 1;
    });
    return { site, ...counts };
  });
}

export const openerOf = (session: Session, suite: ShareSuite): Opener => ({
  session,
  suite,
  sealing: findKey(session, NODE_KEYS.sealing),
  point: uncompress(publicKey(session, NODE_KEYS.sealing)),
});

export function shareTrial(session: Session, suite: ShareSuite) {
  const opener = openerOf(session, suite);
  const own = publicKey(session, NODE_KEYS.sealing);
  return (
    node: Id,
    { digest, publicShare, wrapped, copies }: DrillShare,
  ): keyof Omit<DrillResult, 'site'> => {
    // With a copy, only the wrapped bytes of the sealed share matter.
    const sealed = { sealing: suite.sealings[0], ephemeralKey: own, wrapped };
    const call = { sealed, context: new Uint8Array(CONTEXT_BYTES), publicShare };
    const mine = copies.filter(({ to }) => equalBytes(to, own));
    const outcomes = mine.map((copy) => opens(opener, { ...call, copy: { ...copy, node, digest } }));
    if (mine.some(({ byMember }, i) => byMember && !outcomes[i])) return 'failed';
    return outcomes.includes(true) ? 'opened' : 'lacking';
  };
}

export async function withSession<T>(
  config: OpenConfig,
  hook: CallHook | undefined,
  use: (session: Session, suite: ShareSuite) => T | Promise<T>,
): Promise<T> {
  try {
    const module = new Module(config.module, config.initString, hook);
    const token = findToken(module, config);
    const session = module.openSession(token, config.pin);
    try {
      const profile = chooseProfile(token.info, config.profile);
      return await use(session, probeShares(session, module.mechanisms(token.slot), profile));
    } finally {
      session.close();
    }
  } catch (error) {
    throw asRefusal(error);
  }
}
