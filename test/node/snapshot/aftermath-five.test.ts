/** Three spares restore a fleet of five, and two nodes return together. */
import '../../client/fast-signatures.ts';
import { testAftermath } from './aftermath.ts';

testAftermath({
  fates: ['spare', 'absent', 'spare', 'absent', 'spare'],
  generated: 0,
  fixed: [
    {
      beforeSnapshot: ['secret'],
      afterSnapshot: [
        ['phone', 'rotate'],
        ['phone', 'code'],
      ],
      afterRestore: ['rotate'],
    },
  ],
});
