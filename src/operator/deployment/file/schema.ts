/**
 * Defines the schema of holdfast.yaml, the one file that an operator writes (docs/operate/production.md). rules.ts
 * checks what a schema cannot express.
 */

import { hsmLocation, timeoutSeconds } from '#hsm/config';
import { word } from '#platform/system';
import * as v from '#protocol/schema';
import { WAIT_SECONDS } from '#protocol/trust';
import { ageRecipient, personName, signer } from '../../ceremony/participants.ts';
import { machine } from './machines.ts';
import { address, described, extraKeys, matching, path, serviceOrNone } from './values.ts';

const custodians = v.list(
  v.union([personName, v.strictObject({ name: personName, recipient: v.optional(ageRecipient) })]),
  2,
  16,
);

const { module: modulePath, slot, label, serial, adopt, ...moduleKeys } = hsmLocation.entries;

const hostPaths = (example: string) =>
  v.optional(v.array(matching(/^(\/[\w.+-]+)+$/, `expected a path such as ${example}`)));

const hsmModule = v.strictObject({
  path: modulePath,
  ...moduleKeys,
  timeoutSeconds: v.optional(timeoutSeconds),
  readable: hostPaths('/etc/Chrystoki.conf'),
  writable: hostPaths('/opt/nfast/kmdata'),
  devices: hostPaths('/dev/k7pf0'),
  groups: v.optional(v.array(matching(/^\w[\w-]*$/, 'expected a group, or its number in quotes'))),
});

const token = v.strictObject({
  module: described(word, 'A name from `modules`, or `softhsm`, which protects nothing.'),
  slot: described(slot, 'The slot of the blank token, if the module has several.'),
  label: described(label, 'The label of the token, if the HSM dictates it.'),
  serial: described(serial, 'The serial number of the token, if several have its label.'),
  adopt: described(adopt, "For a token that its vendor's tool has initialised."),
});

/** The keys that describe an appliance's host: that of a site, or with `custody: tpm` that of its spare. */
const hostKeys = {
  agent: described(
    v.optional(v.httpsUrl(255)),
    "The address of an appliance's agent. Default for a site: the host of `url`, port 8445.",
  ),
  endorsement: described(
    v.optional(path),
    "A PEM or DER file with the endorsement certificate of an appliance's TPM, if the TPM does not hold that certificate.",
  ),
  provider: described(v.optional(word), 'With `custody: tpm`: who runs the TPM, if it is a virtual one.'),
  uncloneable: described(
    v.optional(v.nonEmptyText(1000)),
    'With `custody: tpm` and an HSM: how you know that nobody can clone or restore the token.',
  ),
};

const storePin = v.picklist(['never', 'tpm', 'disk']);

const kubernetes = v.optional(
  v.strictObject({
    namespace: described(
      v.optional(
        matching(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/, 'expected up to 63 small letters, digits and -'),
      ),
      'Default: `holdfast`, or with `succeeds` `holdfast-NODE`. A node cannot move to another.',
    ),
    siteGuard: described(
      v.optional(v.boolean()),
      "Makes the namespace refuse another node's folder. Default: true. Applying it needs rights over the whole cluster.",
    ),
    disruptionBudget: described(
      v.optional(v.boolean()),
      'Makes a drain wait, unless the pod is ready and the site has `storePin`.',
    ),
    mountHsmClient: described(
      v.optional(v.boolean()),
      "Gives the core the files and groups that its module names, from the pod's machine.",
    ),
    prometheusOperator: described(
      v.optional(
        v.strictObject({
          labels: described(
            v.optional(v.record(v.string(), v.string())),
            'Those by which your Prometheus selects them.',
          ),
        }),
      ),
      'Adds a ServiceMonitor and a PrometheusRule.',
    ),
    acmeSolver: described(
      v.optional(v.looseObject({})),
      "With `tls.acme`: the solver for cert-manager's Issuer.",
    ),
  }),
);

const site = v.strictObject({
  name: described(
    // The limit is 23, because a token's label has 32 bytes, and a spare's label may end in "-spare-14".
    matching(/^[a-z0-9][a-z0-9-]{0,22}$/, 'expected up to 23 small letters, digits and -'),
    'The permanent name of the node and of its token.',
  ),
  region: described(word, 'The region or the hosting provider of the node. It is permanent.'),
  operator: described(v.optional(word), 'Who runs the node, if `organisation` is unset. It is permanent.'),
  url: described(
    v.httpsUrl(255),
    'Where clients reach the node. If the port is below 1024, the node itself listens on 8443.',
  ),
  aliases: described(
    v.optional(v.list(matching(/^[a-z0-9.-]{1,253}$/, 'expected a host name in small letters'), 0, 16)),
    "More host names for the node's certificate. Default: the names that `url` had before.",
  ),
  peer: described(
    v.optional(address),
    'The address at which the other nodes reach this node. Default: the host of `url`, port 8444.',
  ),
  metrics: described(
    v.optional(address),
    'Where the node serves /metrics and /ready. Default: 127.0.0.1:9464.',
  ),
  ...hostKeys,
  custody: described(
    v.optional(v.picklist(['cards', 'tpm']), 'cards'),
    "Who keeps the PINs of the site's tokens: custodians, or the TPMs of their appliances. `tpm` is experimental, and permanent.",
  ),
  sealPin: described(v.optional(v.boolean(), true), 'Whether an appliance keeps its PIN across restarts.'),
  storePin: described(v.optional(storePin), 'Overrides the top-level `storePin` for this site.'),
  custodians: described(v.optional(custodians), "Who keeps the cards of this site's tokens."),
  token: described(token, "The node's token."),
  spare: described(
    v.optional(v.strictObject({ ...token.entries, ...hostKeys })),
    'A second token, kept offline. Without one, a site cannot be repaired.',
  ),
  kubernetes: described(
    kubernetes,
    "Settings for this site's Kubernetes cluster. These keys replace those at the top of the file.",
  ),
  node: extraKeys("this site's node.json"),
});

const ownLog = v.strictObject({
  url: described(
    matching(
      /^https:\/\/[a-z0-9.-]{1,200}(:[0-9]{1,5})?$/,
      'expected an address such as https://log.example.org, without a path',
    ),
    "The address of a log that you run yourself, in place of `witness`. That choice is permanent, and the first address stays the log's name.",
  ),
  contact: described(
    matching(/^[^\p{C}]{1,255}$/u, 'expected one line'),
    'How witnesses reach you, such as an email address.',
  ),
  operatorPort: described(v.optional(v.int(1, 65_535), 8444), 'Where the publisher submits entries.'),
  metrics: described(v.optional(address, '127.0.0.1:9464'), 'Where the log serves /metrics.'),
});

const standardWitness = v.strictObject({
  name: v.nonEmptyText(255),
  key: v.nonEmptyText(4096),
  url: v.httpUrl(255),
  monitoringUrl: v.optional(v.httpUrl(255)),
});

const cosigner = v.union(
  [path, standardWitness],
  'expected the path of an offer, or "name", "key" and "url"',
);

const logged = v.strictObject({
  log: v.optional(ownLog),
  witness: described(
    v.optional(path),
    'The offer.json of the witness, which keeps the log. Required, unless you set `log`, or the fleet succeeds a logged one.',
  ),
  cosigners: described(
    v.optional(v.list(cosigner, 1, 16)),
    'The cosigners, without which no root can be signed. An item is the path of an offer.json. For any other C2SP witness, it has `name`, `key` (vkey) and `url`, and `monitoringUrl` if that differs from `url`.',
  ),
  standby: v.optional(
    v.strictObject({
      offer: described(path, 'The offer.json of a standby, which continues the log if the witness is lost.'),
      threshold: described(
        v.optional(v.int(1, 16)),
        'How many cosigners must attest that the witness does not answer, before the standby can take over. Default: a majority. With `custody: tpm`, `appliance.cosignerThreshold` takes its place.',
      ),
      silenceSeconds: described(
        v.optional(v.int(1)),
        'How long the witness must have been silent before a takeover. Default: a week. With `custody: tpm`, the sealed waiting time takes its place.',
      ),
    }),
  ),
  tokens: v.optional(
    v.strictObject({
      root: described(token, 'The token that signs roots. Keep it offline.'),
      entries: described(token, 'The token that signs fleet entries.'),
      operator: described(token, 'The token that countersigns the log from a timer.'),
    }),
  ),
  measurements: described(
    v.optional(v.list(matching(/^[0-9a-f]{64}$/, 'expected a measurement'), 0, 15), []),
    'Releases that nodes may run besides `release`. Only appliances need this list, for the previous release during an upgrade.',
  ),
  evidenceDir: described(
    v.optional(matching(/^(\/[\w.+-]+)+$/, 'expected an absolute path of letters, digits and ._+-')),
    "Where the timer publishes the evidence, for a web server. Default on the publisher's machine: /var/lib/holdfast-evidence.",
  ),
  attestationsUrl: described(v.optional(v.httpsUrl(160)), 'Where you serve the folder `attestations`.'),
  imagesUrl: described(
    v.optional(v.httpsUrl(160)),
    'With `custody: tpm`: where you serve the folders of images, each under its own name, so that anybody can rebuild an image that waits in the log.',
  ),
});

const snapshots = v.strictObject({
  to: described(
    v.optional(
      matching(
        /^(s3:\/\/[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]|\/[\w.+-]+)(\/[\w.+-]+)*\/?$/,
        'expected an absolute path or s3://BUCKET/PREFIX, of letters, digits and ._+-',
      ),
      '/var/lib/holdfast-snapshots',
    ),
    "Where the daily snapshots go: a folder on the job's machine, or s3://BUCKET/PREFIX.",
  ),
  keepDays: described(
    v.optional(v.int(1), 30),
    'How long a snapshot is kept, and with it the keys that people have deleted since.',
  ),
  secrets: described(
    v.optional(v.picklist(['shared', 'per-node']), 'shared'),
    'Whether each node has its own secret for the snapshot job and `doctor`. With `shared`, one node can stop all snapshots.',
  ),
});

export const deploymentSchema = v.strictObject({
  name: described(
    matching(/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/, 'expected a name such as vault.example.org'),
    'The permanent name of the service, which is part of the id of every account.',
  ),
  succeeds: described(
    v.optional(path),
    'The deployment file of the fleet that this one replaces. You can move that file, but cannot name another fleet later.',
  ),
  level: described(
    v.picklist(['pinned', 'logged']),
    'With `pinned`, clients get the fleet keys in a file. With `logged`, they get the keys from a public log that others cosign.',
  ),
  organisation: described(v.optional(word), 'The one organisation that runs all sites, if there is one.'),
  release: described(
    path,
    'The archive that `npm run release` built. For appliances, the folder of their image.',
  ),
  runtime: described(
    v.optional(v.picklist(['systemd', 'compose', 'kubernetes', 'appliance']), 'systemd'),
    'How the nodes run on their hosts.',
  ),
  storePin: described(
    v.optional(storePin, 'never'),
    "Whether hosts store their PIN once custodians have given it, and so restart by themselves. `tpm` binds the PIN to the host's TPM, and needs systemd. `disk` needs no TPM, so a stolen disk can reveal the PIN.",
  ),
  image: described(
    v.optional(matching(/^[a-z0-9][\w./:@-]*$/, 'expected the name of an image')),
    'The image of the release, for compose and kubernetes: NAME@sha256:DIGEST, or localhost/NAME if you load it on each host.',
  ),
  kubernetes: described(kubernetes, 'Settings for all clusters, which docs/operate/apply.md explains.'),
  appliance: v.optional(
    v.strictObject({
      vendors: described(
        path,
        "The roots and intermediate authorities of the vendors of the hosts' TPMs: a file or a folder, in PEM or DER.",
      ),
      firmwarePrograms: described(
        v.optional(v.list(matching(/^[0-9a-f]{64}$/, 'expected 64 lower-case hex digits'), 0, 64)),
        'The digests of the programs that a firmware may run before the image. `holdfast appliance check` prints them.',
      ),
      timeServers: described(
        v.optional(v.list(matching(/^\w[\w.:-]*$/, 'expected a host'), 0, 8), ['2.debian.pool.ntp.org']),
        'The NTP servers of the hosts.',
      ),
      waitSeconds: described(
        v.optional(v.int(0), WAIT_SECONDS),
        'With `custody: tpm`: how long a new image, firmware, spare or policy waits in the log. This time is permanent. Use less than a week only for trials.',
      ),
      cosignerThreshold: described(
        v.optional(v.int(1, 16), 1),
        'With `custody: tpm`: how many cosigners must attest that the waiting time has passed.',
      ),
      releaseKey: described(
        v.optional(v.nonEmptyText(400)),
        'With `custody: tpm`: the key that signs images, if it is not the newest release key from a ceremony.',
      ),
    }),
  ),
  network: described(
    v.optional(v.nonEmptyText(128)),
    "Describes the network to which the ceremony's machine must be connected, if it needs one.",
  ),
  accounts: described(
    v.optional(v.int(1)),
    "How many accounts you expect. A new token keeps their counters if those fit. Otherwise the counters go to the node's disk. Default: 100000.",
  ),
  pages: described(
    v.optional(v.int(1)),
    'The exact number of pages for counters in each new token. It overrides `accounts`.',
  ),
  people: v.strictObject({
    operator: described(signer, 'Who runs ceremonies, with their key from `holdfast ceremony key`.'),
    observers: described(v.list(signer, 1, 8), 'Who observes ceremonies and signs their transcripts.'),
    custodians: described(
      custodians,
      "Who keeps the cards of the release signing key, and also the sites' cards if `organisation` is set.",
    ),
    threshold: described(v.optional(v.int(2, 16), 2), 'How many custodians are needed to open a token.'),
    signersHoldCards: described(
      v.optional(v.boolean(), false),
      'Whether the operator and the observers may be custodians too. Each transcript then says so.',
    ),
  }),
  modules: described(
    v.optional(v.record(v.string(), hsmModule), {}),
    'The PKCS#11 modules, by names of your choice. docs/operate/hsm.md explains their keys.',
  ),
  signing: described(token, 'The token of the release signing key.'),
  sites: v.list(site, 1, 7),
  login: v.strictObject({
    issuer: described(v.httpUrl(255), 'The permanent name of your signer or provider, as in its tokens.'),
    clientId: described(word, 'The public client that you registered at the issuer.'),
    audience: described(word, "`aud` of the issuer's access tokens."),
    tenant: described(
      v.optional(v.nonEmptyText(64), 'default'),
      'The permanent name of the tenant, which is the app whose users the fleet serves.',
    ),
    minWaitSeconds: described(
      v.optional(v.int(0)),
      'The shortest waiting time that users may choose, also for a recovery by contacts. `holdfast init` writes a day. Raising it later blocks changes in accounts whose waiting time is shorter.',
    ),
    coolingOff: v.optional(
      v.strictObject({
        expirySeconds: described(
          v.optional(v.int(1, 365 * 86_400)),
          'How long after its waiting time an announced change can still be made. After that, the change expires, and must be announced again. The default is 30 days.',
        ),
      }),
    ),
    caFile: described(
      v.optional(path),
      "A PEM file with the authority of the provider's certificate, if it is your own.",
    ),
    node: extraKeys("the nodes' account service"),
    client: extraKeys('`accounts` in the profile'),
  }),
  tls: v.optional(
    v.strictObject({
      caFile: described(
        v.optional(path),
        "A PEM file with the authority of the nodes' certificates, if it is your own.",
      ),
      caKeyFile: described(
        v.optional(path),
        'A PEM file with the P-256 key of that authority. `deploy` then certifies the nodes itself.',
      ),
      acme: described(
        v.optional(
          v.strictObject({
            email: matching(/^[\w.+-]+@[\w.-]+$/, 'expected an email address'),
            server: v.optional(matching(/^https:\/\/[\w.:/[\]~-]+$/, 'expected an https URL')),
          }),
        ),
        "Each host renews its certificate by ACME. `server` is the directory, by default Let's Encrypt's.",
      ),
    }),
    {},
  ),
  webhook: described(
    v.optional(serviceOrNone),
    'Where the nodes post account events, so that your backend can warn users of a takeover: a secret URL, `{ url, caFile }` for a private authority, or `none`.',
  ),
  alerts: described(
    v.optional(serviceOrNone),
    'The ping URL of a service such as Healthchecks, to which the snapshot job reports its daily check of the fleet. It has the same forms as `webhook`.',
  ),
  snapshots: v.optional(snapshots, {}),
  logged: v.optional(logged),
  machines: described(
    v.optional(v.record(v.string(), machine), {}),
    'How `holdfast deploy apply` reaches each site, and `snapshot-job`, `publisher` and `log-host`.',
  ),
  node: extraKeys('every node.json'),
  profile: extraKeys("the clients' profile"),
});

export type DeploymentFile = v.Output<typeof deploymentSchema>;
