/** Tests how `holdfast cancel` describes a pending request: its kind, its dates, and all its methods. */
import { expect, test } from 'vitest';
import { CONTACTS, PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { describeRequest } from '../../../src/backup/device/format-requests.ts';
import type { PendingKind, PendingRequest, RecoveryMethodId } from '../../../src/client/index.ts';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';

const january = (day: number): number => new Date(2027, 0, day, 14, 5).getTime();
const request = (kind: PendingKind, ...methods: RecoveryMethodId[]): PendingRequest => ({
  kind,
  announcedMs: january(4),
  earliestMs: january(11),
  changes: methods.map((method) => ({ method, generation: 2, digest: NO_ID })),
});

test.each([
  [request('deletion', RECOVERY_CODE, PASSCODE), 'a reset or deletion of your passcode and recovery code'],
  [request('deletion', RECOVERY_CODE), 'a deletion of your recovery code'],
  [request('replacement', PASSCODE), 'a replacement of your passcode'],
  [request('recovery', CONTACTS), 'a recovery with the help of your contacts'],
  [request('unknown', PASSCODE), 'a replacement or deletion of your passcode'],
  [request('unknown', CONTACTS), 'a recovery with the help of your contacts (or their deletion)'],
])('`describeRequest` names the request and its dates (%#)', (pending, name) => {
  expect(describeRequest(pending, january(5))).toBe(
    `${name} was requested on 2027-01-04 14:05, and can take effect on 2027-01-11 14:05`,
  );
});

test('`describeRequest` says when the waiting period is over', () => {
  const reset = request('deletion', PASSCODE);
  expect(describeRequest(reset, january(11))).toContain('can take effect at any moment');
});
