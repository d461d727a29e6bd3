/**
 * Finds out whether a node can run with an HSM, by trying everything that a node does, with temporary
 * objects. The checks use the functions of a node's start (src/hsm/pkcs11/capabilities/probe.ts), and then a node's token
 * as a whole (node.ts).
 *
 * `holdfast token check` prints the results. A check that fails never stops the others.
 */

import { asRefusal } from '../../pkcs11/binding/failure.ts';
import { findToken, type OpenConfig } from '../../pkcs11/binding/find.ts';
import { Module, type Session, type TokenInfo, unpadded } from '../../pkcs11/binding/pkcs11.ts';
import { type Claims, claimsOf } from '../../pkcs11/capabilities/claims.ts';
import { chooseProfile } from '../../pkcs11/capabilities/probe.ts';
import type { Profile } from '../../pkcs11/profiles.ts';
import type { ShareSuite } from '../../pkcs11/shares/share.ts';
import { sweep } from '../temporary.ts';
import { checkCapabilities } from './capabilities.ts';
import { tryWrongPin, whyPinIsIgnored } from './login.ts';
import { checkNode } from './node.ts';
import { type Check, runCheck } from './result.ts';
import { checkLostSession, checkSessions } from './sessions.ts';
import { checkOwnKeys, measureCommits, measureEvaluations, measureRootWrites } from './speed.ts';
import { type Capacity, checkPersistence, checkStorage, holdsData } from './storage.ts';
import { countersOfNode, keysOfNode, removeTestNode } from './test-node.ts';
import { type Verdict, verdictOf } from './verdict.ts';

/** How much is written into a token to see whether it has space: the counters of 100,000 accounts. */
const FILLED_BYTES = 8 * 1024 * 1024;

export interface CheckConfig extends OpenConfig {
  /** Fills the token with as many counters as a node can have at most. Takes minutes on a slow HSM. */
  readonly full?: boolean;
  readonly triesWrongPin?: boolean;
}

export interface HsmReport extends Claims {
  readonly label: string;
  readonly serial: string;
  readonly manufacturer: string;
  readonly model: string;
  readonly firmware: string;
  /** The PKCS#11 library. */
  readonly library: string;
  readonly profile: string;
  /** False if the profile was written from the vendor's manual. */
  readonly profileTried: boolean;
  /** How shares open in this HSM, or why they do not. */
  readonly suite: { readonly found: Pick<ShareSuite, 'wrapping' | 'points'> } | { readonly problem: string };
  readonly trials: readonly Check[];
  readonly verdict: Verdict;
}

/** @throws `configuration`, `token-unavailable`, `pin-refused` if the token cannot be opened */
export async function checkHsm(config: CheckConfig): Promise<HsmReport> {
  try {
    return await check(config);
  } catch (error) {
    throw asRefusal(error);
  }
}

async function check(config: CheckConfig): Promise<HsmReport> {
  const module = new Module(config.module, config.initString);
  const token = findToken(module, config);
  const { slot, info } = token;
  const profile = chooseProfile(info, config.profile);
  const open = () => module.openSession(token, config.pin);
  const login = checkLogin(config, info);
  const session = open();
  const library = module.describe();
  sweep(session);
  removeTestNode(session);
  const hasKeys = keysOfNode(session).length > 0;
  const isNode = hasKeys || countersOfNode(session).length > 0;
  const { trials: checks, suite, hasData } = checkCapabilities(session, module.mechanisms(slot), profile);
  checks.push(...login);
  const inUse = isNode || (hasData && holdsData(session));
  if (hasData) checks.push(runCheck('persistence', true, () => checkPersistence(open)));
  const load = inUse
    ? NO_LOAD
    : await checkUnderLoad({ ...config, slot: slot.readUInt32LE(0) }, session, profile, suite, hasData);
  checks.push(...load.trials);
  // If the token belongs to a node, test only its keys. Starting a second node would take the counters away from
  // the running one.
  if (hasKeys && suite !== undefined) checks.push(...checkOwnKeys(session, suite));
  if (!inUse) checks.push(runCheck('sessions', true, () => checkSessions(open)));
  // This check ends every session.
  checks.push(runCheck('lost session', true, () => checkLostSession(open, () => module.closeSessions(slot))));
  const named = {
    module: config.module,
    initString: config.initString,
    profile: config.profile,
    pin: config.pin,
  };
  if (!isNode && verdictOf(checks, profile).suitable)
    checks.push(
      ...(await checkNode({ ...named, label: unpadded(info.label), serial: unpadded(info.serialNumber) })),
    );
  return {
    label: unpadded(info.label),
    serial: unpadded(info.serialNumber),
    manufacturer: unpadded(info.manufacturerID),
    model: unpadded(info.model),
    firmware: `${info.firmwareVersion.major}.${info.firmwareVersion.minor}`,
    library,
    profile: profile.name,
    profileTried: profile.tried,
    ...claimsOf(info, profile),
    suite: suite
      ? { found: { wrapping: suite.wrapping, points: suite.points } }
      : { problem: checks.find(({ what }) => what === 'sealed share')?.found ?? 'no share opens' },
    trials: checks,
    verdict: verdictOf(checks, profile, load.capacity),
  };
}

function checkLogin(config: CheckConfig, info: TokenInfo): Check[] {
  const check = { what: 'protection by the PIN', needed: true };
  const found = whyPinIsIgnored(info);
  if (found !== undefined) return [{ ...check, works: false, found }];
  return config.triesWrongPin ? [{ ...check, ...tryWrongPin(config) }] : [];
}

interface Load {
  readonly trials: readonly Check[];
  readonly capacity?: Capacity;
}

const NO_LOAD: Load = {
  trials: [
    {
      what: 'size, number, speed',
      needed: false,
      works: undefined,
      found: 'not tried, because a node may use this token',
    },
  ],
};

/** Fills the token and keeps it busy. This would disturb a node that uses the token. */
async function checkUnderLoad(
  config: CheckConfig & { slot: number },
  session: Session,
  profile: Profile,
  suite: ShareSuite | undefined,
  hasData: boolean,
): Promise<Load> {
  const { module, initString, slot, pin, full = false } = config;
  const bytes = full ? Number.POSITIVE_INFINITY : FILLED_BYTES;
  const {
    trials: checks,
    largest,
    capacity,
  } = hasData ? checkStorage(session, profile.pageBytes, bytes) : { trials: [], largest: 0 };
  if (capacity !== undefined) {
    checks.push(runCheck('writing', false, () => measureCommits(session, largest)));
    checks.push(runCheck('counters outside', false, () => measureRootWrites(session)));
  }
  if (suite !== undefined) {
    const evaluations = await measureEvaluations({ module, initString, slot, pin: pin.reveal(), suite });
    checks.push({ what: 'evaluations', needed: false, ...evaluations });
  }
  return { trials: checks, ...(capacity && { capacity }) };
}
