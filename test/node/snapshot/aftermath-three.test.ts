/** Two spares restore a fleet of three, and the third node returns. */
import '../../client/fast-signatures.ts';
import { testAftermath } from './aftermath.ts';

testAftermath({
  fates: ['spare', 'spare', 'absent'],
  generated: 0,
  fixed: [
    // Both sides have secrets under the same generation, and the absent node has a later passcode.
    {
      beforeSnapshot: ['secret'],
      afterSnapshot: [
        ['phone', 'secret'],
        ['phone', 'passcode'],
      ],
      afterRestore: ['secret'],
    },
    // The restored fleet has never heard of the recovery code, so the deletion leaves its slot alone.
    { beforeSnapshot: ['passcode'], afterSnapshot: [['phone', 'code']], afterRestore: ['delete'] },
    // The account begins again, with lower generations.
    {
      beforeSnapshot: [],
      afterSnapshot: [
        ['phone', 'code'],
        ['phone', 'code'],
      ],
      afterRestore: ['code'],
    },
    // Only the absent node has this account.
    { beforeSnapshot: [], afterSnapshot: [['phone', 'secret']], afterRestore: [] },
  ],
});
