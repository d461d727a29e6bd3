/**
 * The advice to the operator for each problem of a node or a fleet. The status page, `holdfast doctor` and a node's
 * log show these texts, and test/docs/remedies.test.ts writes them into docs/troubleshooting.md and
 * deploy/alerts.yml. A problem that is also an error code uses that code's advice.
 */
import { codes } from './errors.ts';

const RENEW_CERTIFICATE =
  'Have "tls.csr" signed again and replace "tls.pem", or run "systemctl start holdfast-certificate".';

/** A generated file must not be edited, so each change of a setting ends with these commands. */
const INSTALL = 'run "holdfast deploy generate" and "holdfast deploy apply"';

const USE_SPARE = 'let the spare take over: "holdfast deploy replace NODE --dead".';

/** The problems that `/ready` names in `troubles`. The first four stop all service. */
const OF_TROUBLES = {
  deaf: 'If "/ready" names a failing function of the token, repair the HSM. Otherwise restart the node.',
  'disk-full': 'Free space on the disk. The node resumes by itself.',
  'certificate-expired': RENEW_CERTIFICATE,
  'shares-lost': `If the old token still exists, keep it. Run "holdfast operator shares". To accept the loss, set "node.lostSharesAccepted" of that site in the deployment file to the number of lost shares, and ${INSTALL}.`,
  'records-dropped':
    'Move the counters of the node to its disk, as for "token-fills", or free space there. Then restart its server. Until then, heal or replace no other node.',
  'certificate-ends': RENEW_CERTIFICATE,
  'token-fills':
    'Add "node: { countersDir: /var/lib/holdfast/core/counters }" to the deployment file, and run "holdfast deploy generate". Then install the hosts again, one at a time.',
  'pin-not-stored':
    'Correct what the message names. The node then stores its PIN again. Until then, a restart of the core needs custodians.',
  'few-descriptors': `Raise "LimitNOFILE" with "systemctl edit holdfast-server". Or lower "node.public.connectionsMax" in the deployment file, and ${INSTALL}.`,
  'peer-unreachable':
    'Check the other node. If it is healthy, check its "peer" in the deployment file, the firewall, and both clocks.',
  'start-lost':
    'If the power of this host failed and no other node reports this, do nothing. Otherwise find out who restored old copies of tokens.',
  'chain-forked':
    'Somebody has misused the PIN of one of that node\'s tokens. Keep the log line "chain-forked" as proof, and find and destroy that token.',
  healing: 'Wait: the node votes again by itself. If it makes no progress, check the other nodes.',
  'resync-waits': 'Wait: the node votes again by itself. If that takes long, check the nodes that it names.',
  'clock-differs': 'Set the clock of this node, and find out why its time service failed.',
  'bundle-old':
    'On the publisher, run "systemctl start holdfast-refresh", which a timer should do every day. Without a publisher, run "holdfast operator refresh --config operator.json".',
  'account-service-away': 'Repair the account service, or the network path to it.',
  'notices-wait': "Repair the tenant's service. The node keeps the notices until then.",
  'notice-lost': 'Ask the tenant why its service did not accept the notice.',
  // These occur only until the server has started. `waits-for-store` also occurs while its database fails.
  'waits-for-core': 'Start the core, or read its log.',
  'waits-for-token': 'Correct what the message names. Custodians are needed only after that.',
  'waits-for-custodians': 'Call the custodians. Each runs "holdfast custodian give" on the host.',
  'waits-for-store': 'Check the database. On a standby, do nothing as long as another host serves.',
} as const;

export const REMEDIES = {
  ...OF_TROUBLES,
  'metrics-absent': 'Scrape every node in a job named "holdfast", and drop none of its metrics.',
  'node-silent': `Check the node's host, its log and the network. Then start the node again, unless the log ends with "pin-refused". If its token is lost, as a SoftHSM is with its disk, ${USE_SPARE}`,
  'not-ready': 'Run "holdfast doctor /etc/holdfast/node.json" on its host.',
  'too-few-peers': 'Start the nodes that are down, and check the network between the nodes.',
  'metrics-unreadable':
    'Compare the site\'s "metrics" in the deployment file with the address in "--metrics".',
  'catching-up': 'Do nothing, as long as the number of pending changes falls.',
  starting: 'Start the nodes that are down. This node waits until enough others vouch for its token.',
  replaced:
    'A spare has taken over. Stop this node, and install its newest folder, which names the successor: "holdfast deploy apply NODE".',
  quarantined: `The node does not leave quarantine by itself. If its host was set up again with an old copy of a SoftHSM or an nShield token, ${USE_SPARE} Otherwise resynchronise it: create the file "resync" in its "core.dataDir", and restart it.`,
  'token-unavailable': codes['token-unavailable'].next,
  'token-full': codes['token-full'].next,
  'store-unavailable': codes['store-unavailable'].next,
  'store-damaged': codes['store-damaged'].next,
  'pin-refused': codes['pin-refused'].next,
  'release-refused': codes['release-refused'].next,
  'database-certificate-ends': 'Renew the certificate, and reload the database: "SELECT pg_reload_conf()".',
  'authority-ends': `Add the next authority to the "caFile" that the deployment file names, ${INSTALL}, and give users the folder "clients".`,
  'entry-ends': 'Run "holdfast operator publish --renew" with the custodians of the entry-signing keys.',
  'root-ends': 'Sign the next root: "holdfast deploy root --renew", or the ceremony "next-root".',
  'shares-missing': 'Run "holdfast operator shares". Bring back or replace the nodes that it names.',
  'records-lost':
    'Start every node, and put back the newest copy of any store. If records are still lost, ask users to run "holdfast status" on their devices.',
  overloaded:
    'Have the app prompt fewer users at a time. If the processors are idle, raise "node.tokenSessions" in the deployment file to what "holdfast token check" advises.',
  'spare-missing': 'Run "holdfast deploy spare SITE", or hold the ceremony "prepare-spare".',
  'spare-behind':
    'Run "holdfast operator shares". If the number of missing copies does not fall, read the log of that site\'s core.',
  'snapshot-old':
    'Read the log of the snapshot job, or install it: "holdfast deploy apply snapshot-job". Meanwhile run "holdfast deploy snapshot today.snapshot".',
  'snapshot-overdue':
    '"holdfast snapshots list" says why each snapshot is kept. Once you no longer need a snapshot, run "holdfast snapshots delete NAME".',
  'drill-old':
    'Run "holdfast deploy drill", or in TPM custody "holdfast appliance drill SPARE SNAPSHOT --key KEY". If the spare is dead, run "holdfast deploy spare SITE --replace SPARE".',
} as const;

export type Problem = keyof typeof REMEDIES;
export type Trouble = keyof typeof OF_TROUBLES;
export const TROUBLES = /* @__PURE__ */ Object.keys(OF_TROUBLES) as readonly Trouble[];

/** @param trouble as `/ready` reports it: "NAME: details". A later release may report a new name. */
export const troubleName = (trouble: string): string => trouble.replace(/:.*/s, '');

/** @returns undefined for a name that this release does not know */
export const remedyFor = (name: string): string | undefined =>
  Object.hasOwn(REMEDIES, name) ? REMEDIES[name as Problem] : undefined;

/** The things that expire, and how many days before the expiry the status page, doctor and alerts begin to warn. */
export const EXPIRIES = {
  tls: { problem: 'certificate-ends', warnDays: 30 },
  database: { problem: 'database-certificate-ends', warnDays: 30 },
  // Warn early, because every client needs the next certificate authority.
  authority: { problem: 'authority-ends', warnDays: 180 },
  // Cosignatures last 14 days, so with 12 days left the daily renewal has failed twice.
  cosignatures: { problem: 'bundle-old', warnDays: 12 },
  // Leave time to gather the custodians who must sign the renewal. A root also needs the witness.
  entry: { problem: 'entry-ends', warnDays: 60 },
  root: { problem: 'root-ends', warnDays: 90 },
} as const satisfies Record<string, { problem: Problem; warnDays: number }>;

/**
 * Returns how long before an expiry the warning begins. That is at most half of a certificate's lifetime,
 * because ACME renews it after a third.
 */
export const warningMs = (what: keyof typeof EXPIRIES, lifeMs = Infinity): number =>
  Math.min(EXPIRIES[what].warnDays * 86_400_000, lifeMs / 2);
