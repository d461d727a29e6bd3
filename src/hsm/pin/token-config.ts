/**
 * The configuration of a token: where it is, and where its PIN comes from. Nodes, witnesses and operators
 * share it, and pin.ts gets the PIN. The PIN itself never appears in a configuration, an argument or the
 * environment, which others on the machine can read.
 */

import { documented, word } from '#platform/system';
import * as v from '#protocol/schema';

/** The worst that an attacker who controls each configuration key can do. It depends on whose token it is. */
export interface AtMost {
  readonly module: string;
  readonly label: string;
  readonly pin: string;
  readonly deny: string;
}

const pinSource = ({ pin, deny }: AtMost) =>
  v.pipe(
    v.strictObject({
      fd: documented(
        v.optional(v.int(0, 1023)),
        'File descriptor with the PIN in its first line. The program reads and closes it at the start. With the launcher use 0, the standard input.',
        pin,
      ),
      credential: documented(
        v.optional(v.pipe(v.string(), v.regex(/^[A-Za-z0-9._-]{1,255}$/))),
        'Name of a systemd credential with the PIN in its first line (LoadCredentialEncrypted= in the unit).',
        pin,
      ),
      custodians: v.optional(
        v.strictObject({
          socket: documented(
            word,
            'Socket on which custodians give their shares (`holdfast custodian give`). Only this user and root may write to its folder, which is made if it is missing.',
            "receive the custodians' shares in place of this program, and the PIN once there are enough",
          ),
          ceremony: documented(word, "Name of the ceremony on the custodians' cards.", deny),
          token: documented(
            v.optional(word),
            "Name of the token on the custodians' cards, if it is not its label.",
            deny,
          ),
        }),
      ),
    }),
    v.check(
      (source) => Object.values(source).filter((value) => value !== undefined).length === 1,
      'expected one of fd, credential, custodians',
    ),
  );

const sources = (atMost: AtMost) => ({
  pinFile: documented(
    v.optional(word),
    "For development, in place of `pin`: file with the token's PIN in the clear, which only its owner may read (mode 0600).",
    atMost.pin,
  ),
  pin: v.optional(pinSource(atMost)),
});

export const oneSource = (location: { readonly pinFile?: unknown; readonly pin?: unknown }): boolean =>
  (location.pinFile === undefined) !== (location.pin === undefined);
export const ONE_SOURCE = 'expected either pin or pinFile';

/**
 * The schema of a token whose PKCS#11 module is configured elsewhere.
 * @param whose completes the text "Label of "
 */
export const labelledLocation = (whose: string, atMost: AtMost) =>
  v.pipe(
    v.strictObject({ label: documented(word, `Label of ${whose}.`, atMost.label), ...sources(atMost) }),
    v.forward(
      v.check((location) => oneSource(location), ONE_SOURCE),
      ['pin'],
    ),
  );

/** @param whose completes the text "Label of " */
export const configuredLocation = (whose: string, atMost: AtMost) =>
  v.pipe(
    v.strictObject({
      module: documented(word, 'Path of the PKCS#11 module.', atMost.module),
      label: documented(word, `Label of ${whose}.`, atMost.label),
      serial: documented(
        v.optional(word),
        'Serial number of the token, if several have the label (`holdfast token check` lists them).',
        'as `token.label`',
      ),
      ...sources(atMost),
      profile: documented(
        v.optional(word),
        'Name of an HSM profile (src/hsm/pkcs11/profiles.ts). By default the program recognises the HSM. Append `,kdf=0x...` if the HSM has its own number for the key derivation function of X9.63.',
        atMost.deny,
      ),
      initString: documented(
        v.optional(word),
        'Initialisation string for modules that need one.',
        'as `token.module`',
      ),
    }),
    v.forward(
      v.check((location) => oneSource(location), ONE_SOURCE),
      ['pin'],
    ),
  );

/** The part of the configuration that says where the PIN comes from. */
export type PinLocation = v.Output<ReturnType<typeof labelledLocation>>;
export type ConfiguredLocation = v.Output<ReturnType<typeof configuredLocation>>;

/** Makes the paths absolute. */
export function locationAt<T extends PinLocation>(location: T, at: (path: string) => string): T {
  const { pinFile, pin } = location;
  return {
    ...location,
    ...(pinFile !== undefined && { pinFile: at(pinFile) }),
    ...(pin?.custodians && { pin: { custodians: { ...pin.custodians, socket: at(pin.custodians.socket) } } }),
  };
}
