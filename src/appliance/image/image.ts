/** An image's fixed paths, ports and metadata, and the check of its signature by the release key. */

import { SOFTHSM_MODULE } from '#hsm/config';
import { NOTE_FILE, openNote, parseReleaseKey } from '#node/release';
import { fail, type Id } from '#protocol/base';
import * as v from '#protocol/schema';

/** The image's metadata file, relative to its root file system. */
export const IMAGE_FILE = 'etc/holdfast-image.json';
/** Where the node's settings are while it runs. A vendor's client may read its credentials there. */
export const SETTINGS_FOLDER = '/run/settings';
/** Where the encrypted disk of a token is mounted. */
export const TOKEN_FOLDER = '/run/token';
export const PORTS = { public: 8443, peer: 8444, agent: 8445, metrics: 9464 } as const;
export const USERS = { core: 900, server: 901, group: 900 } as const;

/**
 * The settings that can load code into the core. They are part of the measured image, so the operator cannot change
 * them.
 */
export const moduleSchema = v.strictObject({
  module: v.string(),
  initString: v.optional(v.string()),
  profile: v.optional(v.string()),
  environment: v.optional(v.dictionary(v.string(), v.string()), {}),
});
export const imageSchema = v.strictObject({ serial: v.int(1), ...moduleSchema.entries });
export type Image = v.Output<typeof imageSchema>;

/** SoftHSM's configuration, relative to the image's root. It points to the folder `tokens` in TOKEN_FOLDER. */
export const TOKEN_CONFIG = 'etc/softhsm2-token.conf';

/**
 * Chooses the PKCS#11 module. Every image includes SoftHSM for an on-disk token, so that a site can move from such
 * a token to a vendor's module.
 */
export const moduleFor = (image: Image, storage?: 'hsm' | 'disk'): Image =>
  storage === 'disk'
    ? { serial: image.serial, module: SOFTHSM_MODULE, environment: { SOFTHSM2_CONF: `/${TOKEN_CONFIG}` } }
    : image;

/** An image is signed like a release, with this as its platform. Its serial number orders the images. */
export const platformOf = (serial: number): string => `appliance.${serial}`;

/**
 * Verifies an image's signed note. @param releaseKeys one per line; all must have signed @throws `release-refused`
 */
export function signedImage(note: string, releaseKeys: string): { serial: number; measurement: Id } {
  const text = openNote(note, (releaseKeys.match(/.+/g) ?? []).map(parseReleaseKey));
  const [, serial, measurement] =
    /^holdfast\/release\/v1\n\S+ appliance\.(\d{1,9})\n([0-9a-f]{64})\n$/.exec(text) ??
    fail('release-refused', `${NOTE_FILE} is not that of an appliance's image`);
  return { serial: Number(serial), measurement: measurement as Id };
}
