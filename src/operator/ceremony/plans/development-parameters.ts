/** Defines the parameters of a development fleet, as they appear in the first line of its transcript. */
import * as v from '#protocol/schema';
import { hostParameters } from '../steps/enrol-host.ts';

const port = v.int(1, 65_535);
const second = v.isoTime();
const word = v.nonEmptyText(255);

const node = v.strictObject({
  name: word,
  region: word,
  operator: word,
  url: word,
  publicPort: port,
  peerPort: port,
  metricsPort: port,
  /** The node's PKCS#11 module (local/modules.ts), if it is not SoftHSM. */
  module: v.exactOptional(word),
  /** Present if the node is an appliance. */
  host: v.exactOptional(hostParameters),
});

export const developmentParameters = v.strictObject({
  namespace: word,
  /** The tenant to whom the accounts belong. */
  tenant: v.nonEmptyText(64),
  quorum: v.int(2, 7),
  validFrom: second,
  validUntil: second,
  /** Pages of counters for each node. */
  pages: v.int(1),
  nodes: v.pipe(
    v.array(node),
    v.check(({ length }) => [3, 5, 7].includes(length), 'a fleet has 3, 5 or 7 nodes'),
  ),
  accountsPort: port,
  /** Port of the web client; older fleets have none. */
  vaultPagePort: v.exactOptional(port),
  /**
   * Ports of the log's witness and of the cosigner. Only set if clients fetch the fleet's keys from a public log.
   */
  overTheAir: v.exactOptional(
    v.strictObject({ witnessPort: port, operatorPort: port, thirdPartyPort: port }),
  ),
});

export type DevelopmentParameters = v.Output<typeof developmentParameters>;
export type DevelopmentNode = v.Output<typeof node>;

/**
 * Parses the parameters of a development fleet.
 * @throws `malformed`
 */
export function parseDevelopmentParameters(value: unknown): DevelopmentParameters {
  return v.decodeJson(developmentParameters, value, 'the parameters of the ceremony');
}

/** URL of the web client. It uses a host name, because passkeys do not work with an IP address. */
export const vaultPageUrl = (port: number): string => `http://localhost:${port}`;

/** The address at which clients reach the nodes. */
export const publicHostOf = ({ nodes: [first] }: Pick<DevelopmentParameters, 'nodes'>): string =>
  URL.parse(first?.url ?? '')?.hostname ?? '127.0.0.1';
