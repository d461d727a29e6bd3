/** Which folder of src may import which folders and packages. `npm run check` enforces it. */

const primitives = ['protocol/base', 'protocol/statements', 'protocol/oprf', 'protocol/fleet'];
const shared = ['protocol', 'verify/trust', 'platform'];
const hsm = ['core/pkcs11', 'core/pin'];

/** A folder that is not named here may not exist. */
const mayImport = {
  'protocol/base': [],
  'protocol/statements': ['protocol/base'],
  'protocol/oprf': ['protocol/base'],
  'protocol/fleet': ['protocol/base', 'protocol/statements'],
  'protocol/tlog': ['protocol/base'],
  'protocol/registration': primitives,
  'protocol/quorum': [...primitives, 'protocol/registration'],
  'protocol/codec': [...primitives, 'protocol/registration', 'protocol/quorum'],
  verify: ['protocol', 'compat'],
  client: ['protocol', 'verify/trust', 'compat'],
  platform: ['protocol', 'verify/trust'],
  core: [...shared, 'compat'],
  server: [...shared, 'compat', 'core'],
  backup: ['protocol/base', 'client', 'platform'],
  device: [...shared, 'backup', 'client'],
  release: ['protocol/base', 'protocol/tlog'],
  ceremony: [...shared, ...hsm, 'core/counters', 'deployment', 'release', 'compat'],
  deployment: [...shared, 'core', 'ceremony', 'device', 'release', 'operator', 'witness/keys'],
  witness: [...shared, ...hsm, 'ceremony/token', 'compat'],
  operator: [...shared, ...hsm, 'verify', 'ceremony/transcript', 'compat'],
  doctor: [
    ...shared,
    ...['core', 'server', 'client', 'device', 'release', 'ceremony', 'deployment', 'operator'],
  ],
  auditor: [...shared, 'verify', 'client/node', 'ceremony/transcript'],
  exchange: ['protocol', 'platform', 'core/login'],
  dev: [...shared, ...hsm, 'ceremony', 'operator', 'witness', 'release', 'compat'],
  web: ['protocol', 'verify', 'client', 'backup', 'device'],
  compat: ['protocol', 'verify', 'cli'],
  cli: [
    ...shared,
    ...['verify', 'client', 'core', 'server', 'device', 'release'],
    ...['ceremony', 'deployment', 'doctor', 'witness', 'operator', 'auditor', 'exchange', 'dev', 'compat'],
  ],
};

/** Packages that only these folders may import. */
const importers = {
  pkcs11js: ['core/pkcs11'],
  'graphene-pk11': ['ceremony/token'],
  'shamir-secret-sharing': ['core/pin', 'ceremony/cards'],
  '@noble': ['backup/format', 'protocol', 'verify/trust'],
  '@aws-sdk': ['backup/storage/s3'],
  pg: ['server/store'],
  commander: ['cli', 'compat/cli'],
};

const folders = (names) => (names.length === 0 ? '^$' : `^src/(${names.join('|')})/`);
const packages = (names) => ({ path: `(^|node_modules/)(${names.join('|')})(/|$)`, pathNot: '^src/' });
const rule = (name, comment, from, to) => ({ name, comment, severity: 'error', from, to });

const src = { path: '^src/' };
const browser = { path: folders(['protocol', 'verify', 'client', 'web']), pathNot: '^src/client/node/' };
const launcher =
  '^src/(release/(launch|check|permissions|node-flags|tree|note|manifest)|protocol/base/errors)[.]ts$';
/** These two verify and decode statements of nodes, unlike the rest of their folder. */
const successions = '^src/protocol/fleet/(spares|succession)[.]ts$';

export default {
  forbidden: [
    rule(
      'imports-of-successions',
      'spares and successions may import the codec, and what that may import',
      { path: successions },
      { ...src, pathNot: folders(['protocol/codec', ...mayImport['protocol/codec']]) },
    ),
    ...Object.entries(mayImport).map(([folder, allowed]) =>
      rule(
        `imports-of-${folder.replace('/', '-')}`,
        `src/${folder} may import ${allowed.join(', ') || 'nothing of src'}`,
        { path: folders([folder]), pathNot: successions },
        { ...src, pathNot: folders([folder, ...allowed]) },
      ),
    ),
    ...Object.entries(importers).map(([name, allowed]) =>
      rule(
        `importers-of-${name.replace('@', '')}`,
        `only ${allowed.join(', ')} may import ${name}`,
        { ...src, pathNot: folders(allowed) },
        packages([name]),
      ),
    ),
    rule(
      'known-folder',
      'add a new folder to mayImport',
      { ...src, pathNot: folders(Object.keys(mayImport)) },
      {},
    ),
    rule(
      'no-member-rules',
      'what members share with clients and coordinators belongs in src/protocol/quorum',
      { path: folders(['client', 'protocol/quorum/client', 'protocol/quorum/coordinator']) },
      { path: folders(['protocol/quorum/member']) },
    ),
    rule('browser-no-node', 'this code runs in browsers', browser, { dependencyTypes: ['core'] }),
    rule('browser-no-node-code', 'this code runs in browsers', browser, {
      path: folders(['client/node', 'platform']),
    }),
    rule(
      'browser-no-node-package',
      'this package needs Node',
      browser,
      packages(['undici', 'pino', 'prom-client', 'express']),
    ),
    rule(
      'launcher-alone',
      'the launcher is installed without packages, and is short enough to audit',
      { path: launcher },
      { pathNot: launcher, dependencyTypesNot: ['core'] },
    ),
    rule(
      'not-in-releases',
      'a release has no src/dev, and none of the two commands that import it (scripts/release/stage.ts)',
      { ...src, pathNot: '^src/(dev/|cli/(dev|accounts)[.]ts$)' },
      { path: folders(['dev']) },
    ),
    rule('no-cycles', 'no file imports itself through others', {}, { circular: true }),
    rule('resolves', 'no such file or package', {}, { couldNotResolve: true }),
    rule('declared', 'src imports what "dependencies" of package.json names', src, {
      dependencyTypes: ['npm-no-pkg', 'npm-unknown', 'npm-dev'],
    }),
    rule('src-alone', 'src does not import tests or scripts', src, { path: '^(test|scripts)/' }),
  ],
  options: {
    parser: 'swc',
    doNotFollow: { path: 'node_modules' },
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['import', 'node', 'default', 'types'],
    },
  },
};
