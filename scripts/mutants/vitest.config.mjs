import { area } from './areas.mjs';

export default {
  test: { include: area.tests, setupFiles: ['test/seed.ts'], testTimeout: 300_000, isolate: false },
};
