/** The packages for phones, each in an app of its own, with a logged fleet and an S3 server. */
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
