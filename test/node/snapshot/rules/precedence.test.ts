/** The table of docs/spec/restore.md, "Which record wins". */
import { expect, test } from 'vitest';
import {
  type Contest,
  countedVersion,
  precedenceOf,
  versionOf,
} from '../../../../src/protocol/quorum/precedence.ts';
import { registrationOf } from '../../../../src/protocol/quorum/proofs.ts';
import { KEY_HISTORY, RECOVERY_CODE } from '../../../../src/protocol/registration/slot.ts';
import { FLEET, record, restoreBy, type TokenName } from './sites.ts';

const OLD: TokenName[] = ['a0', 'b0'];
const NEW: TokenName[] = ['a1', 'b1'];
const restore = restoreBy(NEW);

async function version(...given: Parameters<typeof record>) {
  const { activeRegistration } = await record(...given);
  return versionOf(activeRegistration, registrationOf(activeRegistration, FLEET));
}

const restored = await version(1, OLD);
const late = await version(3, OLD);
const change = await version(2, NEW);
const deletion = await version(4, OLD, { isDeletion: true });
const earlierDeletion = await version(2, OLD, { isDeletion: true });
const newDeletion = await version(4, NEW, { isDeletion: true });
const removal = await version(4, OLD, { isDeletion: true, method: RECOVERY_CODE });
const noEarlierKeys = await version(4, OLD, { isDeletion: true, method: KEY_HISTORY });
const afterHold = { inForce: restored, restore, isHoldOver: true };

test.each<[string, Contest, string]>([
  ['later tokens have written the slot', { candidate: late, inForce: change }, 'overruled'],
  [
    'or, for a returning node, another slot',
    { candidate: late, inForce: restored, agreed: [change] },
    'overruled',
  ],
  ['also while this one is empty', { candidate: late, inForce: undefined, agreed: [change] }, 'overruled'],
  ['the same generation', { candidate: late, inForce: countedVersion(3) }, 'outdated'],
  ['a lower one, even by later tokens', { candidate: change, inForce: late }, 'outdated'],
  ['a record from after the restore', { candidate: newDeletion, ...afterHold, account: [change] }, 'wins'],
  [
    'the account has changed',
    { candidate: late, inForce: restored, restore, account: [restored, change] },
    'overruled',
  ],
  ['it has not', { candidate: late, ...afterHold, account: [restored, late] }, 'wins'],
  ['a deletion during the hold', { candidate: deletion, inForce: restored, restore }, 'wins'],
  ['a deletion after it', { candidate: deletion, ...afterHold }, 'too-late'],
  [
    'the same without the entry',
    { candidate: deletion, inForce: countedVersion(1), isHoldOver: true },
    'too-late',
  ],
  ['a deletion of nothing', { candidate: deletion, ...afterHold, inForce: countedVersion(0) }, 'wins'],
  [
    'a deletion of a deleted account',
    { candidate: deletion, ...afterHold, inForce: earlierDeletion },
    'wins',
  ],
  ['the removal of a recovery code', { candidate: removal, ...afterHold, account: [restored] }, 'wins'],
  [
    'the same without a passcode',
    { candidate: removal, ...afterHold, account: [earlierDeletion] },
    'too-late',
  ],
  [
    'a locked passcode',
    { candidate: { ...late, isClosed: true }, ...afterHold, account: [restored] },
    'too-late',
  ],
  [
    'the earlier keys of a deleted account',
    { candidate: noEarlierKeys, ...afterHold, account: [earlierDeletion] },
    'wins',
  ],
])('precedenceOf ranks a record against the restored state: %s', (_, contest, precedence) =>
  expect(precedenceOf(contest)).toBe(precedence),
);
