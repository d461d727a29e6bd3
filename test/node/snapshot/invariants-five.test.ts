/** Three spares and a survivor restore a fleet of five while its users carry on. */
import '../../client/fast-signatures.ts';
import { testRestore } from './invariants.ts';

testRestore({
  fates: ['spare', 'absent', 'spare', 'survivor', 'spare'],
  generated: 1,
  fixed: [{ beforeSnapshot: ['code'], afterSnapshot: [['tablet', 'delete']], inTime: ['phone', 'tablet'] }],
});
