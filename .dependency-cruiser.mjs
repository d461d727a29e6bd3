/** Which package of src may import which. `npm run check` enforces it. */
import { globSync, readFileSync } from 'node:fs';
import { Visitor } from '@swc/core/Visitor.js';

// swc parses `using`, but its visitor, with which dependency-cruiser finds imports, throws at that statement.
const { visitStatement } = Visitor.prototype;
Visitor.prototype.visitStatement = function (statement) {
  if (statement.type !== 'UsingDeclaration') return visitStatement.call(this, statement);
  this.visitVariableDeclarators(statement.decls);
  return statement;
};

/** Each package, and those whose entry points it may import. A folder that is not named here may not exist. */
const PACKAGES = {
  protocol: [],
  platform: ['protocol'],
  hsm: ['protocol', 'platform'],
  client: ['protocol'],
  node: ['protocol', 'platform', 'hsm'],
  appliance: ['protocol', 'platform', 'hsm', 'node'],
  transparency: ['protocol', 'platform', 'hsm', 'client'],
  operator: ['protocol', 'platform', 'hsm', 'client', 'node', 'appliance', 'transparency'],
  backup: ['protocol', 'platform', 'client'],
  cli: ['platform', 'node', 'appliance', 'transparency', 'operator', 'backup'],
};

/** Within a package: which of its other folders a folder may import. */
const PRIMITIVES = ['base', 'statements', 'oprf', 'fleet'];
const LAYERS = {
  protocol: {
    base: [],
    statements: ['base'],
    oprf: ['base'],
    fleet: ['base', 'statements'],
    tlog: ['base'],
    registration: PRIMITIVES,
    quorum: [...PRIMITIVES, 'registration'],
    device: [...PRIMITIVES, 'registration', 'quorum'],
    v1: [...PRIMITIVES, 'registration', 'quorum', 'codec'],
    codec: [...PRIMITIVES, 'registration', 'quorum'],
    trust: [...PRIMITIVES, 'tlog'],
  },
  node: { core: [], server: ['core'], exchange: ['core/login'], release: [] },
  // The counters run in the core's process, and all else in the agent's or the operator's.
  appliance: { counters: [] },
};

/** The folders of src/operator, from the lowest up. Each may import those before it. */
const OPERATOR_ORDER = [
  ...['clients', 'status-page', 'web', 'appliance', 'ceremony', 'publish', 'fleet-snapshots'],
  ...['deployment', 'apply', 'migration', 'evidence', 'doctor', 'local', 'dev', 'cli', 'exports'],
].map((name) => `operator/${name}`);

/** Rules and formats that lie beside their only user. Like the protocol, they reach no I/O. */
const PURE = [
  'client/vault/passcode',
  'client/vault/attachments',
  'transparency/rules',
  'transparency/tiles',
];

/** The folders of src/client, from the lowest up. Each may import those before it. */
const CLIENT_ORDER = ['vault', 'history', 'account', 'backups', 'platforms'].map((name) => `client/${name}`);

/** npm packages that only these folders may import. */
const IMPORTERS = {
  pkcs11js: ['hsm/pkcs11'],
  'graphene-pk11': ['hsm/provisioning'],
  'shamir-secret-sharing': ['hsm/pin', 'operator/ceremony/cards'],
  '@noble': ['backup/format', 'client/history/format', 'protocol'],
  '@aws-sdk': ['backup/storage/s3'],
  aws4fetch: ['client/platforms/backend/history'],
  fflate: ['client/history/compression'],
  fzstd: ['client/history/compression'],
  pg: ['node/server/store'],
  '@exodus': ['protocol/base/text'],
  'text-table': ['platform/terminal'],
  commander: ['cli', '\\w+/cli', '\\w+/exports', 'platform/terminal'],
};

const SOURCES = globSync('src/**/*.*', { cwd: import.meta.dirname });
const manifest = JSON.parse(readFileSync(`${import.meta.dirname}/package.json`, 'utf8'));
const DEPENDENCIES = Object.keys({ ...manifest.dependencies, ...manifest.optionalDependencies });

/** Joins names into one pattern. It throws if a name matches nothing, because its rule would never object. */
function anyOf(names, patternOf, existing) {
  for (const name of names)
    if (!existing.some((path) => new RegExp(patternOf(name)).test(path)))
      throw new Error(`an import rule names ${name}, which matches nothing`);
  return patternOf(`(${names.join('|')})`);
}

const folders = (names) => anyOf(names, (name) => `^src/${name}/`, SOURCES);
const files = (names) => anyOf(names, (name) => `^src/${name}[.]ts$`, SOURCES);
const packages = (names) => ({
  path: anyOf(names, (name) => `(^|node_modules/)${name}(/|$)`, DEPENDENCIES),
  pathNot: '^src/',
});

/** The client has no folder `exports`, because apps get most of its entry points too. */
const CLIENT_ENTRIES = Object.entries(manifest.imports)
  .filter(([name]) => name.startsWith('#client'))
  .map(([, file]) => file.slice('./src/'.length, -'.ts'.length));
const entryPoints = (name) => (name === 'client' ? files(CLIENT_ENTRIES) : folders([`${name}/exports`]));

const rule = (name, comment, from, to) => ({ name, comment, severity: 'error', from, to });

const src = { path: '^src/' };
const browser = {
  path: folders([
    'protocol',
    'client',
    'platform/web-ui',
    'transparency/audit',
    'transparency/evidence',
    '\\w+/web',
  ]),
  pathNot: folders(['client/platforms/node']),
};
const launcher = files([
  ...['launch', 'check', 'permissions', 'node-flags', 'tree', 'note', 'manifest'].map(
    (name) => `node/release/${name}`,
  ),
  ...['protocol/base/errors', 'protocol/exports/errors'],
]);

export default {
  forbidden: [
    ...Object.entries(PACKAGES).map(([name, allowed]) =>
      rule(
        `imports-of-${name}`,
        `src/${name} may import the entry points of ${allowed.join(', ') || 'no other package'}`,
        { path: folders([name]) },
        { ...src, pathNot: [folders([name]), ...allowed.map(entryPoints)] },
      ),
    ),
    rule(
      'backup-is-an-app',
      'of the protocol, an app has only the basic types. What else it needs belongs into the SDK',
      { path: folders(['backup']) },
      {
        path: entryPoints('protocol'),
        pathNot: files(['base', 'schema', 'fingerprints', 'proxy'].map((name) => `protocol/exports/${name}`)),
      },
    ),
    ...CLIENT_ORDER.slice(0, -1).map((layer, at) =>
      rule(
        `imports-of-${layer.replace('/', '-')}`,
        `of its own package, src/${layer} may import only the folders before it in CLIENT_ORDER, for types too`,
        { path: folders([layer]) },
        { path: folders(['client']), pathNot: folders(CLIENT_ORDER.slice(0, at + 1)) },
      ),
    ),
    rule(
      'entry-by-name',
      'import an entry point of another package as #package/entry, and a file of your own by its path',
      src,
      { path: entryPoints('\\w+'), dependencyTypesNot: ['aliased-subpath-import'] },
    ),
    ...Object.entries(LAYERS).flatMap(([name, layers]) =>
      Object.entries(layers).map(([layer, allowed]) =>
        rule(
          `imports-of-${name}-${layer}`,
          `of its own package, src/${name}/${layer} may import ${allowed.join(', ') || 'nothing else'}`,
          { path: folders([`${name}/${layer}`]) },
          { path: folders([name]), pathNot: folders([layer, ...allowed].map((one) => `${name}/${one}`)) },
        ),
      ),
    ),
    ...OPERATOR_ORDER.slice(0, -1).map((layer, at) =>
      rule(
        `imports-of-${layer.replace('/', '-')}`,
        `src/${layer} may import only the folders before it in OPERATOR_ORDER`,
        { path: folders([layer]) },
        { path: folders(OPERATOR_ORDER.slice(at + 1)) },
      ),
    ),
    ...Object.entries(IMPORTERS).map(([name, allowed]) =>
      rule(
        `importers-of-${name.replace('@', '')}`,
        `only ${allowed.join(', ')} may import ${name}`,
        { ...src, pathNot: folders(allowed) },
        packages([name]),
      ),
    ),
    rule(
      'known-package',
      'add a new package to PACKAGES',
      { ...src, pathNot: folders(Object.keys(PACKAGES)) },
      {},
    ),
    rule(
      'known-operator-folder',
      'add a new folder of src/operator to OPERATOR_ORDER',
      { path: folders(['operator/[^/]+']), pathNot: folders(OPERATOR_ORDER) },
      {},
    ),
    rule(
      'known-client-folder',
      'put this code into one of the folders in CLIENT_ORDER',
      { path: folders(['client/[^/]+']), pathNot: folders(CLIENT_ORDER) },
      {},
    ),
    rule(
      'no-member-rules',
      'what members share with clients and coordinators belongs in src/protocol/quorum',
      {
        path: folders([
          'client',
          'protocol/device',
          'protocol/v1',
          'protocol/quorum/client',
          'protocol/quorum/coordinator',
        ]),
        pathNot: folders(['client/platforms/testing']),
      },
      { path: [folders(['protocol/quorum/member']), files(['protocol/exports/member'])] },
    ),
    rule(
      'pure',
      'this folder has no I/O: it may import only the protocol, and other pure folders',
      { path: folders(PURE) },
      { pathNot: [folders(PURE), entryPoints('protocol'), packages(['@zxcvbn-ts']).path] },
    ),
    rule('browser-no-node', 'this code runs in browsers', browser, { dependencyTypes: ['core'] }),
    rule('browser-no-node-code', 'this code runs in browsers', browser, {
      path: folders(['client/platforms/node', 'platform', 'hsm']),
      pathNot: [folders(['platform/web-ui']), files(['platform/exports/web-ui'])],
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
      'a release has no src/operator/dev, and none of the two commands that import it (scripts/release/stage.ts)',
      { ...src, pathNot: [folders(['operator/dev']), files(['operator/cli/dev', 'operator/cli/accounts'])] },
      { path: folders(['operator/dev']) },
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
