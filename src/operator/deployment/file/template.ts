/** Generates the files of `holdfast init`: a commented deployment file, and its JSON Schema for editors. */

import { toJsonSchema } from '@valibot/to-json-schema';
import { ACCOUNTS_DEFAULT } from '#hsm/provisioning';
import { FILL_IN } from '../../ceremony/plans/parameters.ts';
import { ANCHOR_KEY_PREFIX } from './document.ts';
import { PINS_FOLDER, PRESETS, type Preset, type PresetName } from './presets.ts';
import { deploymentSchema } from './schema.ts';

export const SCHEMA_FILE = 'holdfast.schema.json';
export const CA_FILE = 'ca.pem';
export const CA_KEY_FILE = 'ca-key.pem';

export interface TemplateOptions {
  readonly sites: number;
  readonly softhsm?: boolean;
  readonly hsm?: PresetName;
  readonly runtime?: string;
  readonly custody?: string;
  readonly organisation?: string;
  readonly authority?: boolean;
  /** The operator's public key. */
  readonly key?: string | undefined;
  /** The path of the release archive, if one was found. */
  readonly release?: string | undefined;
}

const STORE_PIN =
  '# storePin: disk # Nodes then restart without custodians, and a stolen disk gives the PIN.';

/** The template's lines for each runtime. */
export const RUNTIMES: Readonly<Record<string, string>> = {
  systemd:
    'systemd # or appliance; or compose or kubernetes, with "image"\n# storePin: tpm # Hosts then restart without custodians. Without a TPM: disk.',
  compose: `compose\nimage: ${FILL_IN}\n${STORE_PIN}`,
  kubernetes: `kubernetes
image: ${FILL_IN}
kubernetes:
  siteGuard: true # A namespace refuses another node's folder. This needs rights over the whole cluster.
  disruptionBudget: true # A drain waits if the new pod would need custodians.
${STORE_PIN}`,
  appliance: `appliance
appliance: { vendors: ${FILL_IN} } # PEM: the authorities that certified the hosts' TPMs
network: the network of the hosts # The ceremony enrols them.`,
};

const LOGGED = `logged
logged:
  witness: witness-offer.json # from "holdfast witness init --log"
  cosigners: [third-offer.json] # from "holdfast witness init"
  imagesUrl: ${FILL_IN} # where you will serve the folder "images", for upgrades`;

const TPM_TOKENS = `custody: tpm
    token: { module: softhsm } # on a partition whose key the TPM keeps
    spare: { module: softhsm, agent: ${FILL_IN} } # such as "https://spare.example.org:8445"`;

/** Converts the schema to JSON Schema. Checks that JSON Schema cannot express are left to `readDeployment`. */
export const jsonSchema = (): object => ({
  ...toJsonSchema(deploymentSchema, {
    typeMode: 'input',
    errorMode: 'ignore',
    overrideSchema: ({ valibotSchema, jsonSchema: made }) =>
      'description' in valibotSchema
        ? { ...made, description: String(valibotSchema.description) }
        : undefined,
  }),
  patternProperties: { [`^${ANCHOR_KEY_PREFIX}`]: {} },
});

function modulesOf(hsm: PresetName | undefined): string {
  if (hsm === undefined)
    return `modules: # Try each with "holdfast token check".
  hsm: { path: ${FILL_IN} } # the vendor's PKCS#11 library
`;
  const { guide, settings }: Preset = PRESETS[hsm];
  return `accounts: ${ACCOUNTS_DEFAULT} # how many you expect
network: the network of the HSMs # Remove this if the ceremony's machine needs none.
modules: # ${guide} makes the tokens. Their labels are code-1, node-1, node-1-spare-1, and so on.
  ${hsm}:
    ${settings.join('\n    ')}
`;
}

export function template(options: TemplateOptions): string {
  const { sites, softhsm = false, hsm, organisation, release, authority, key, runtime = 'systemd' } = options;
  const token = (slot: number, pinFile = ''): string => {
    if (hsm !== undefined) return `{ module: ${hsm}, adopt: { pinFile: ${PINS_FOLDER}/${pinFile} } }`;
    return softhsm ? '{ module: softhsm }' : `{ module: hsm, slot: ${slot} }`;
  };
  const isTpm = options.custody === 'tpm';
  const tokensOf = (i: number): string =>
    isTpm
      ? TPM_TOKENS
      : `token: ${token(2 * i + 1, `node-${i + 1}`)}\n    spare: ${token(2 * i + 2, `node-${i + 1}-spare`)}`;
  const level = isTpm
    ? `${LOGGED}\n  tokens: { root: ${token(1)}, entries: ${token(2)}, operator: ${token(3)} }`
    : `pinned # Clients get the fleet's keys in a file. You can change to "logged" later.`;
  const builder =
    runtime === 'appliance' ? `holdfast ${isTpm ? 'deploy' : 'appliance'} build` : 'npm run release';
  const three = `[${FILL_IN}, ${FILL_IN}, ${FILL_IN}]`;
  const site = (_: unknown, i: number): string => `  - name: node-${i + 1}
    region: ${FILL_IN}
${organisation === undefined ? `    operator: ${FILL_IN}\n    custodians: ${three}\n` : ''}    url: ${FILL_IN}${i === 0 ? ' # such as https://node-1.example.org:8443. Other nodes use its port 8444.' : ''}
    ${tokensOf(i)}
`;
  const shape =
    organisation === undefined
      ? '# organisation: Acme # if one runs all sites. They then need no operator and custodians of their own.'
      : `organisation: ${JSON.stringify(organisation)} # runs all sites`;
  return `# yaml-language-server: $schema=${SCHEMA_FILE}
name: ${FILL_IN} # of all accounts, for good, such as vault.example.org
level: ${level}
${shape}
release: ${release === undefined ? FILL_IN : JSON.stringify(release)} # from "${builder}"
runtime: ${RUNTIMES[runtime]}
people: # Each key is the line that "holdfast ${isTpm ? 'deploy observe' : 'ceremony key'}" printed.
  operator: { name: ${FILL_IN}, key: ${key === undefined ? FILL_IN : JSON.stringify(key)} }
  observers: [{ name: ${FILL_IN}, key: ${FILL_IN} }]
  custodians: ${three} # Any two open ${organisation === undefined ? 'the release signing key' : 'a token'}.
${softhsm ? '' : modulesOf(hsm)}signing: ${token(0, 'code-1')} # the token of the release signing key
login: # your backend's signer, or an OpenID provider. If your own authority certifies it, add caFile: ca.pem
  issuer: ${FILL_IN}
  clientId: ${FILL_IN}
  audience: ${FILL_IN} # of its access tokens
  minWaitSeconds: 86400 # Owners get at least a day to cancel a recovery or a replacement.
${authority ? `tls: { caFile: ${CA_FILE}, caKeyFile: ${CA_KEY_FILE} } # Your` : '# tls: { caFile: ca.pem } # if your'} own authority certifies the nodes. For ACME: { acme: { email: ADDRESS } }
webhook: ${FILL_IN} # the URL at which your backend hears of account events, and warns users; or none
alerts: ${FILL_IN} # the ping URL of a service such as Healthchecks, which tells you when the fleet fails; or none
snapshots: { secrets: per-node } # the daily job also takes keepDays: 30, and to: a folder or s3://BUCKET/PREFIX
sites: # 5 or 7; 3 for a trial, or on tokens of class "device". A site without a spare cannot be repaired.
${Array.from({ length: sites }, site).join('')}`;
}
