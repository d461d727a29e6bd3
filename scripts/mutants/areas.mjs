/** What each run of `npm run mutants` changes, and the tests that may notice. They start no fleet. */
/** @public test/project/patterns.test.ts loads it by its path. */
export const AREAS = {
  quorum: {
    mutate: ['src/protocol/quorum/**/*.ts'],
    tests: ['test/protocol/{quorum,statements}/*.test.ts', 'test/node/assertion.test.ts'],
  },
  trust: {
    mutate: ['src/protocol/trust/*.ts', 'src/transparency/rules/*.ts'],
    tests: [
      'test/protocol/trust/**/*.test.ts',
      'test/operator/successions.test.ts',
      'test/transparency/rules/*.test.ts',
      'test/transparency/witness/policy.test.ts',
    ],
  },
  counters: {
    mutate: ['src/hsm/counters/**/*.ts'],
    tests: [
      'test/hsm/counters/{cache,contract,counter-store,damage,digest,faults,late-writes,invariants,objects,owner,proof,rules,slot-keys,status}.test.ts',
      'test/hsm/counters/tree/{attacks,full,open-tree,owner,tree}.test.ts',
    ],
  },
  'client-state': {
    mutate: [
      'src/client/vault/device-state/{pending-store,trust-store,versioned-json,kept-registration}.ts',
      'src/protocol/codec/pending-operations.ts',
      'src/client/vault/fleet-keys/{learn,compare-bundles}.ts',
    ],
    tests: ['test/client/{versioned-json,kept-registration,learn,saved-state}.test.ts'],
  },
  'account-state': {
    mutate: ['src/client/account/state/*.ts', 'src/client/account/device/baseline.ts'],
    tests: ['test/client/backup-account/{state,baseline}.test.ts'],
  },
  'fleet-snapshots': {
    mutate: ['src/node/core/fleet-snapshots/*.ts', '!src/node/core/fleet-snapshots/api.ts'],
    tests: ['test/node/snapshot/rules/*.test.ts', 'test/node/snapshot/deferred-records.test.ts'],
  },
  restore: {
    mutate: ['src/backup/{restore,salvage}/*.ts'],
    tests: ['test/backup/{exact,placement,restore,restore-rules,resume,salvage}.test.ts'],
  },
};

const name = process.env['HOLDFAST_MUTANTS'] ?? 'quorum';
export const area = AREAS[name];
if (area === undefined) throw new Error(`HOLDFAST_MUTANTS: expected one of ${Object.keys(AREAS).join(', ')}`);
