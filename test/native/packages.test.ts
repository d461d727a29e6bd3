/**
 * Tests the packages for phones: runs the long scenario in an app of each, then their linters and unit tests.
 */
import { join } from 'node:path';
import { buildKotlinApp, describeKotlinLibrary } from './kotlin.ts';
import { describeApps } from './scenario.ts';
import { buildSwiftApp, describeSwiftPackage } from './swift.ts';

describeApps({
  'react-native': async () => [process.execPath, join(import.meta.dirname, 'react-native/node-program.ts')],
  kotlin: buildKotlinApp,
  swift: buildSwiftApp,
});

describeSwiftPackage();
describeKotlinLibrary();
