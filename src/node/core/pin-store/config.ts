/** The block `pinStore` of a node's configuration (docs/operate/nodes.md). */
import { pinProtection } from '#hsm/config';
import { documented, word } from '#platform/system';
import * as v from '#protocol/schema';

const GET_CIPHERTEXT = "get the encrypted PIN, which opens with a key in the core's folder";

export const pinStoreConfig = v.pipe(
  v.strictObject({
    protection: documented(
      pinProtection,
      'What custodians are told: `tpm` if the stored PIN opens only with the TPM of this host, otherwise `disk`. After a change of this value, custodians must give the PIN again.',
      'mislead the custodians about where the PIN is stored',
    ),
    socket: documented(
      v.optional(word),
      'Socket of holdfast-pin.socket, which stores the PIN as a systemd credential.',
      GET_CIPHERTEXT,
    ),
    file: documented(v.optional(word), 'File for the encrypted PIN.', GET_CIPHERTEXT),
    kubernetesSecret: documented(
      v.optional(v.pipe(v.string(), v.regex(/^[a-z0-9][a-z0-9.-]{0,252}$/))),
      "Name of a Secret for the encrypted PIN, in the pod's namespace. The pod's service account must be allowed to get and patch it.",
      GET_CIPHERTEXT,
    ),
  }),
  v.check(
    ({ socket, file, kubernetesSecret }) => [socket, file, kubernetesSecret].filter(Boolean).length === 1,
    'expected one of socket, file, kubernetesSecret',
  ),
  v.check(
    ({ protection, socket }) => protection === 'disk' || socket !== undefined,
    'the protection "tpm" needs "socket"',
  ),
);

export type PinStoreConfig = v.Output<typeof pinStoreConfig>;

/** Makes the paths absolute. */
export function pinStoreAt(config: PinStoreConfig, at: (path: string) => string): PinStoreConfig {
  const { socket, file } = config;
  return { ...config, ...(socket && { socket: at(socket) }), ...(file && { file: at(file) }) };
}
