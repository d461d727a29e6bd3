import { area } from './areas.mjs';

export default {
  mutate: area.mutate,
  testRunner: 'vitest',
  plugins: ['./node_modules/.mutants/node_modules/@stryker-mutator/vitest-runner/dist/src/index.js'],
  vitest: {
    configFile: 'scripts/mutants/vitest.config.mjs',
    related: false,
  },
  mutator: {
    excludedMutations: ['StringLiteral'],
  },
  ignorePatterns: ['/*', '!/src', '!/test', '!/scripts', '!/docs', '!/conformance', '!/package.json'],
  disableTypeChecks: false,
  ignoreStatic: true,
  reporters: ['clear-text', 'html'],
  clearTextReporter: {
    logTests: false,
    reportTests: false,
  },
  htmlReporter: {
    fileName: '.cache/mutants.html',
  },
  tempDirName: '.cache/mutants',
  dryRunTimeoutMinutes: 30,
};
