/**
 * Templates for the parameters, as `holdfast ceremony plan` prints them. JSON has no comments, so the values
 * explain themselves.
 */

import { PAGES_DEFAULT } from '#hsm/provisioning';
import { capitalised, idToBytes, isoSeconds, NO_ID, Secret, toBase64url, utf8 } from '#protocol/base';
import { encodeScalar } from '#protocol/curve';
import { type EntryFleet, type EntryNode, type FleetEntry, makeEntry, makeFleet } from '#protocol/fleet';
import { encodeSuccession } from '#protocol/spares';
import { hash, linkStatement, publicKeyOf, signMessage, signWithUnlock } from '#protocol/statements';
import { makeRoot, serialiseRoot } from './make-root.ts';
import { FILL_IN } from './parameters.ts';

export interface TemplateOptions {
  readonly nodes: number;
  /** Uses SoftHSM instead of HSMs. The token locations are then prefilled, and the tokens protect nothing. */
  readonly softhsm: boolean;
  /** The start of the validity, in milliseconds since 1970. */
  readonly nowMs: number;
}

export const placeholder = (what: string): string => `${FILL_IN}: ${what}`;

/**
 * The participants in a template: one operator, two observers, and three custodians of whom two are needed. This is
 * the smallest group that shows every option.
 */
export function participantsTemplate(): Record<string, unknown> {
  const signer = {
    name: placeholder('full name'),
    key: placeholder('what "ceremony key" printed for this person'),
  };
  return {
    ceremony: placeholder('what it is called, on cards and on paper'),
    people: { operator: signer, observers: [signer, signer] },
    custody: {
      threshold: 2,
      custodians: [
        { name: placeholder('full name') },
        { name: placeholder('full name') },
        {
          name: placeholder('full name'),
          recipient: placeholder('age recipient, or leave this line out for a printed card'),
        },
      ],
    },
  };
}

function locationTemplate(token: string, softhsm: boolean): unknown {
  return softhsm
    ? { softhsm: token }
    : { module: placeholder("path of the vendor's PKCS#11 module"), slot: 0 };
}

/** The location of a token from an earlier ceremony. */
export function existingLocation(token: string, softhsm: boolean): unknown {
  return softhsm
    ? { softhsm: placeholder(`the folder of its softhsm2.conf, in the earlier ceremony: .../${token}`) }
    : locationTemplate(token, false);
}

const YEAR_MS = 365 * 24 * 3_600_000;

export function firstFleetTemplate({ nodes, softhsm, nowMs }: TemplateOptions): unknown {
  return {
    ...participantsTemplate(),
    namespace: placeholder('of all accounts, for good: vault.example.org'),
    quorum: Math.floor(nodes / 2) + 1,
    validFrom: isoSeconds(nowMs),
    validUntil: isoSeconds(nowMs + YEAR_MS),
    pages: PAGES_DEFAULT,
    nodes: Array.from({ length: nodes }, (_, i) => ({
      name: `node-${i + 1}`,
      region: placeholder('where it stands'),
      operator: placeholder('who runs it'),
      url: placeholder('https://...'),
      token: locationTemplate(`node-${i + 1}`, softhsm),
    })),
  };
}

/** The template of a ceremony on an existing fleet. */
export function existingFleetTemplate(
  { nodes, softhsm, nowMs }: TemplateOptions,
  state: 'active' | 'retiring',
): unknown {
  const {
    ceremony,
    people: participants,
    custody,
  } = participantsTemplate() as {
    ceremony: string;
    people: unknown;
    custody: object;
  };
  const retiring = {
    fleet: placeholder('id of the fleet'),
    since: isoSeconds(nowMs),
    validUntil: isoSeconds(nowMs + YEAR_MS),
  };
  return {
    ceremony,
    people: participants,
    custody: { ceremony: placeholder('the ceremony that the cards name'), ...custody },
    entry: placeholder(
      `the line of the fleet entry in use${state === 'retiring' ? ', in which the fleet is retiring' : ''}; or {"file": "fleet-entry.json"}`,
    ),
    nodes: Array.from({ length: nodes }, (_, i) => ({
      name: `node-${i + 1}`,
      token: existingLocation(`node-${i + 1}`, softhsm),
    })),
    ...(state === 'retiring' && retiring),
  };
}

/**
 * Builds the template of a ceremony that makes a spare.
 * @param replaces whether the spare of an earlier ceremony takes over
 */
export function spareTemplate({ softhsm }: TemplateOptions, replaces: boolean): unknown {
  const existing = (name: string, note = '') => ({
    name,
    ceremony: placeholder(`the ceremony that its cards name${note}`),
    token: existingLocation(name, softhsm),
  });
  const spare = `node-1-spare-${replaces ? 2 : 1}`;
  return {
    ...participantsTemplate(),
    entry: placeholder('the line of the fleet entry in use; or {"file": "fleet-entry.json"}'),
    ...(replaces
      ? {
          succession: placeholder(
            '{"file": "node-1.succession.json"}, from the ceremony that made the successor',
          ),
          successor: existing('node-1-spare-1'),
          old: existing('node-1', '; leave "old" out if the token is dead'),
        }
      : { node: existing('node-1') }),
    spare: { name: spare, token: locationTemplate(spare, softhsm) },
    pages: PAGES_DEFAULT,
  };
}

export function releaseSigningTemplate({ softhsm }: TemplateOptions): unknown {
  const signing = (name: string, purpose: string) => ({
    name,
    keyName: placeholder('name of the key, for good: example.org/holdfast-code'),
    for: purpose,
    token: locationTemplate(name, softhsm),
  });
  return {
    ...participantsTemplate(),
    keys: 'make',
    tokens: [signing('code-1', 'code'), signing('code-2', 'code')],
    release: {
      version: placeholder('of the release to sign; leave "release" out to make keys alone'),
      platform: placeholder('linux-x64'),
      measurement: placeholder('SHA-256 of its manifest.json, as "npm run release" prints it'),
    },
  };
}

export function rootKeysTemplate({ softhsm, nowMs }: TemplateOptions): unknown {
  const { ceremony, people: participants } = participantsTemplate() as { ceremony: string; people: unknown };
  const side = (name: string) =>
    [1, 2].map((i) => ({ name: `${name}-root-${i}`, token: locationTemplate(`${name}-root-${i}`, softhsm) }));
  const custodians = (name: string) =>
    [1, 2, 3].map(() => ({
      name: placeholder(`full name, of the ${name}`),
      tokens: [`${name}-root-1`, `${name}-root-2`],
    }));
  return {
    ceremony,
    people: participants,
    custody: { threshold: 2, custodians: [...custodians('operator'), ...custodians('witness')] },
    namespace: placeholder('of all accounts, for good: vault.example.org'),
    expires: isoSeconds(nowMs + 5 * YEAR_MS),
    threshold: 3,
    sides: { operator: side('operator'), witness: side('witness') },
    release: {
      threshold: 1,
      keys: [placeholder('vkey of a key that signs fleet entries, as release-signing gave it')],
    },
    log: placeholder('vkey of the log, as "holdfast witness setup" printed it'),
    witness: placeholder('vkey by which the witness cosigns, as "holdfast witness setup" printed it'),
    operator: placeholder('vkey by which the operator countersigns, as release-signing gave it'),
    thirdParties: [placeholder('vkey of a third party')],
    cosignerMajority: true,
  };
}

export function nextRootTemplate(options: TemplateOptions): unknown {
  const {
    ceremony,
    people: participants,
    custody,
    sides,
  } = rootKeysTemplate(options) as {
    readonly ceremony: string;
    readonly people: unknown;
    readonly custody: object;
    readonly sides: Readonly<Record<'operator' | 'witness', readonly { readonly name: string }[]>>;
  };
  return {
    ceremony,
    people: participants,
    custody: { ceremony: placeholder('the ceremony that the cards name'), ...custody },
    before: placeholder('the text of the newest root.json; or {"file": "1.root.json"}'),
    changes: { expires: isoSeconds(options.nowMs + 5 * YEAR_MS), cosignerMajority: true },
    tokens: [...sides.operator, ...sides.witness].map(({ name }) => ({
      name,
      token: existingLocation(name, options.softhsm),
    })),
  };
}

/** Builds an example root, whose keys nobody has. */
function exampleRoot(): string {
  const key = (name: string): Uint8Array => idToBytes(hash(utf8(name)));
  const vkey = (name: string): string => VKEYS[name] ?? '';
  const bytes = makeRoot({
    version: 1,
    expires: '2026-12-31T00:00:00Z',
    namespace: 'vault.example',
    operatorRootKeys: ['operator 1', 'operator 2'].map(key),
    witnessRootKeys: ['witness 1', 'witness 2'].map(key),
    threshold: 3,
    release: { threshold: 1, keys: [vkey('key 1')] },
    log: vkey('log'),
    witness: vkey('witness'),
    operator: vkey('operator'),
    cosigners: [vkey('thirdPartie 1')],
  });
  return serialiseRoot(bytes, []);
}

/** Builds an example succession: a spare for the first node of `exampleEntry`, whose private identity key is 2. */
function exampleSuccession({ fleets }: FleetEntry): string {
  const { fleet, nodes } = fleets[0] as EntryFleet;
  const { id: node, sealingKey, token } = nodes[0] as EntryNode;
  const sign = (bytes: Uint8Array) => signWithUnlock(new Secret(encodeScalar(2n)), bytes);
  const spareIdentityKey = exampleKey(100);
  const spareSealingKey = exampleKey(101);
  const statement = {
    fleet: fleet.id,
    signer: node,
    incarnation: 0,
    sealingKey,
    spareIdentityKey,
    spareSealingKey,
  };
  const step = {
    spare: signMessage('node/spare', { ...statement, sealing: 'aes-cbc' }, sign),
    link: sign(linkStatement(fleet.id, node, 1, spareIdentityKey)),
    certificate: 'example',
    token,
  };
  return encodeSuccession({ fleet, node, steps: [step], incarnations: [] });
}

const exampleKey = (k: number): Uint8Array => publicKeyOf(new Secret(encodeScalar(BigInt(k))));

/** Builds an example entry, whose keys anybody can compute: k times the base point. */
function exampleEntry(nodes: number, state: 'active' | 'retiring'): FleetEntry {
  const keys = Array.from({ length: nodes }, (_, i) => ({
    identityKey: exampleKey(2 * i + 2),
    sealingKey: exampleKey(2 * i + 3),
  }));
  const quorum = Math.floor(nodes / 2) + 1;
  const fleet = makeFleet('vault.example', quorum, quorum, keys);
  return makeEntry({
    namespace: fleet.namespace,
    sequence: 1,
    previous: NO_ID,
    validFrom: '2025-01-01T00:00:00Z',
    validUntil: '2026-12-31T00:00:00Z',
    fleets: [
      {
        state,
        since: '2025-01-01T00:00:00Z',
        id: fleet.id,
        quorum,
        threshold: quorum,
        nodes: fleet.nodes.map(({ id, identityKey, sealingKey }, i) => ({
          id,
          name: `node-${i + 1}`,
          region: `region ${i + 1}`,
          operator: 'example operator',
          identityKey: toBase64url(identityKey),
          sealingKey: toBase64url(sealingKey),
          token: { model: 'SoftHSM v2', class: 'host', simulated: true },
          url: 'https://vault.example',
        })),
        measurements: [],
        evidence: [],
      },
    ],
  });
}

/**
 * Fills in a template with examples, for dry runs and scripts without parameters. Nobody has the keys in it.
 */
export function exampleOf(template: unknown): unknown {
  const example = fillPlaceholders(template, '');
  if (typeof example === 'object' && example !== null && 'before' in example)
    return { ...example, before: exampleRoot() };
  if (typeof example === 'object' && example !== null && 'former' in example)
    return { ...example, ceremony: 'example change of custody' };
  if (typeof example !== 'object' || example === null || !('entry' in example)) return example;
  if (!('nodes' in example)) {
    const entry = exampleEntry(3, 'active');
    return {
      ...example,
      entry: entry.line,
      ...('succession' in example && { succession: exampleSuccession(entry) }),
    };
  }
  const entry = exampleEntry(
    Math.max(3, (example.nodes as unknown[]).length),
    'fleet' in example ? 'retiring' : 'active',
  );
  return { ...example, entry: entry.line, ...('fleet' in example && { fleet: entry.fleets[0]?.fleet.id }) };
}

function fillPlaceholders(template: unknown, path: string): unknown {
  if (Array.isArray(template))
    return template.map((item, i) => fillPlaceholders(item, `${path.replace(/s$/, '')} ${i + 1}`));
  if (typeof template === 'object' && template !== null)
    return Object.fromEntries(
      Object.entries(template).map(([member, value]) => [
        member,
        fillPlaceholders(value, member === 'name' || member === 'key' ? `${path}.${member}` : member),
      ]),
    );
  if (typeof template !== 'string' || !template.startsWith(FILL_IN)) return template;
  if (path.endsWith('.name')) return capitalised(path.slice(0, -'.name'.length));
  if (path.endsWith('.key')) return toBase64url(idToBytes(hash(utf8(path))));
  return (template.includes('vkey') ? VKEYS[path] : EXAMPLES[path]) ?? `example ${path}`;
}

const EXAMPLES: Readonly<Record<string, string>> = {
  namespace: 'vault.example',
  url: 'https://vault.example',
  recipient: 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p',
  module: '/usr/lib/vendor/libpkcs11.so',
  softhsm: '../first-fleet/node',
  keyName: 'example.org/holdfast-code',
  version: '1.2.3',
  platform: 'linux-x64',
  measurement: 'ab'.repeat(32),
};

/** Example keys. Their private keys are the SHA-256 of their names. */
const VKEYS: Readonly<Record<string, string>> = {
  'key 1': 'example.org/entries+12cb07b0+AQLpMrSaoltuwbYd8Do0TZ8zLlBGsPRtwhkvTpmKmKbN',
  log: 'example.org/log+1677c36c+Aek/iR5ux92TyYfF2rmtiajS7c8ZgfJjdYvPvpxmFEk3',
  witness: 'example.org/witness+2f0876a4+BDfDwowYdz7HttKVX7VXeCeyCMa6Ve3PlHVXkN5snzyH',
  operator: 'example.org/operator+aa8f5824+BNlOnUSUX1D3qbbUIsjrn2Gel3tklFRTFNafZsLcBidt',
  // Looked up by the name of the parameter `thirdParties`, without its last letter.
  'thirdPartie 1': 'example.net/third+c6c736bd+BJkOuTxZ/dqN1r4zXAMA0IzOSjazwccu1FyPjjeaBrHd',
};
