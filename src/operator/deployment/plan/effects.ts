/**
 * The table of effects: what a change to each key of the deployment file requires, such as a restart or a ceremony
 * (like the contexts of PostgreSQL's settings). A row is the worst case, which docs/reference/deployment-file.md
 * shows. A plan's actual steps are derived from the generated files.
 */
import { fail } from '#protocol/base';
import type { Deployment } from '../deployment.ts';
import { SERVER_KEYS } from '../hosts/restarts.ts';

export type Effect = 'nothing' | 'reload' | 'server' | 'core' | 'clients' | 'ceremony' | 'permanent';

export interface Row {
  readonly effects: readonly Effect[];
  /** Replaces `effects` for runtimes on which the change has stronger effects. */
  readonly byRuntime?: Readonly<Partial<Record<Deployment['runtime'], readonly Effect[]>>>;
  /** The warning that a plan shows when the key changes. */
  readonly warning?: string;
}
type Rows = Readonly<Record<string, Row>>;

const row = (...effects: Effect[]): Row => ({ effects });
const warn = (warning: string, ...effects: Effect[]): Row => ({ effects, warning });
const under = (prefix: string, rows: Rows): Rows =>
  Object.fromEntries(Object.entries(rows).map(([key, inner]) => [`${prefix}${key}`, inner]));

const SEALED = warn('Hosts in TPM custody keep the old value until "holdfast appliance policy".', 'ceremony');

/** The keys that a site can also set for itself. */
const SHARED: Rows = {
  storePin: row('core'),
  kubernetes: row('core'),
  'kubernetes.namespace': warn(
    'The token and the store stay in the old namespace, so a node in the new one has neither.',
    'permanent',
  ),
  'kubernetes.siteGuard': row('reload'),
  'kubernetes.disruptionBudget': row('reload'),
  'kubernetes.prometheusOperator': row('reload'),
  'kubernetes.acmeSolver': row('reload'),
  node: row('core'),
  ...Object.fromEntries([...SERVER_KEYS, 'public'].map((key) => [`node.${key}`, row('server')])),
  'node.public.tlsKeyFile': row('core'),
};

/** The effects of each key. A row also covers nested keys that have no row of their own. */
export const EFFECTS: Rows = {
  ...SHARED,
  name: row('permanent'),
  succeeds: row('permanent'),
  level: row('ceremony', 'core', 'clients'),
  organisation: row('permanent'),
  release: row('ceremony', 'core'),
  runtime: warn(
    'No installation stops the old node, or moves its token, counters and store. Do that first, at one host at a time.',
    'core',
  ),
  image: row('core'),
  'appliance.vendors': SEALED,
  'appliance.firmwarePrograms': row('nothing'),
  'appliance.timeServers': row('core'),
  'appliance.waitSeconds': warn('Hosts in TPM custody keep the time that they have sealed.', 'permanent'),
  'appliance.cosignerThreshold': SEALED,
  'appliance.releaseKey': SEALED,
  network: row('nothing'),
  accounts: row('nothing'),
  pages: row('nothing'),
  'people.operator': row('nothing'),
  'people.observers': row('nothing'),
  'people.custodians': row('ceremony'),
  'people.threshold': row('ceremony'),
  'people.signersHoldCards': row('nothing'),
  modules: row('core'),
  signing: row('nothing'),
  ...under('sites[].', {
    ...SHARED,
    name: row('permanent'),
    region: row('permanent'),
    operator: row('permanent'),
    url: row('server', 'clients'),
    aliases: row('reload'),
    peer: row('server'),
    metrics: row('server'),
    agent: row('core'),
    endorsement: row('nothing'),
    provider: row('nothing'),
    uncloneable: row('nothing'),
    custody: row('ceremony'),
    sealPin: row('core'),
    custodians: row('ceremony'),
    token: warn(
      'A node starts only with its active token. Only "holdfast deploy replace" activates another.',
      'core',
    ),
    spare: row('ceremony'),
  }),
  'login.issuer': row('permanent'),
  'login.tenant': row('permanent'),
  'login.clientId': warn(
    'Outage: an installed node refuses the logins of the old client, so each device needs the new profile. To avoid that, list both in "login.node.clients".',
    'core',
    'clients',
  ),
  'login.audience': warn(
    'Outage: an installed node refuses access tokens for the old audience. To avoid that, list both in "login.node.audience".',
    'core',
  ),
  'login.minWaitSeconds': warn('Accounts with a shorter waiting time cannot change any more.', 'core'),
  'login.coolingOff.expirySeconds': row('core'),
  'login.caFile': row('core', 'clients'),
  'login.node': row('core'),
  'login.node.subjectClaim': row('permanent'),
  'login.client': row('clients'),
  'tls.caFile': row('reload', 'clients'),
  'tls.caKeyFile': row('reload'),
  'tls.acme': { effects: ['reload'], byRuntime: { compose: ['server'], kubernetes: ['core'] } },
  webhook: row('core'),
  alerts: row('reload'),
  'snapshots.to': warn('Nothing expires in the old store any more, so delete it in time.', 'reload'),
  'snapshots.keepDays': row('reload'),
  'snapshots.secrets': warn(
    'The job takes no snapshot until it and most hosts are installed again. If Prometheus scrapes the public ports, it needs the new secrets too.',
    'server',
  ),
  'logged.log.url': row('reload', 'clients'),
  'logged.log.contact': row('nothing'),
  'logged.log.operatorPort': row('reload'),
  'logged.log.metrics': row('reload'),
  'logged.witness': row('ceremony', 'clients'),
  'logged.cosigners': row('ceremony', 'clients'),
  'logged.standby.offer': row('ceremony', 'clients'),
  'logged.standby.threshold': row('ceremony', 'clients'),
  'logged.standby.silenceSeconds': row('ceremony', 'clients'),
  'logged.tokens.root': row('nothing'),
  'logged.tokens.entries': row('nothing'),
  'logged.tokens.operator': row('nothing'),
  'logged.measurements': row('clients'),
  'logged.evidenceDir': row('reload'),
  'logged.attestationsUrl': row('clients'),
  'logged.imagesUrl': row('clients'),
  machines: row('nothing'),
  profile: row('clients'),
};

/**
 * Returns the row of a key, or of its nearest parent that has one.
 * @param key such as `sites[].node.public.drainMs`
 */
export function rowOf(key: string): Row {
  if (Object.hasOwn(EFFECTS, key)) return EFFECTS[key] as Row;
  const dot = key.lastIndexOf('.');
  return dot < 0
    ? fail('alarm', `the key ${key} is missing from the table of effects`)
    : rowOf(key.slice(0, dot));
}

export function effectsOf(key: string, runtime: Deployment['runtime']): readonly Effect[] {
  const { effects, byRuntime } = rowOf(key);
  return byRuntime?.[runtime] ?? effects;
}
