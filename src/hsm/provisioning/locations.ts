/**
 * The locations of a ceremony's tokens, from its parameters: a slot of a vendor's PKCS#11 module, or a SoftHSM in
 * the token's own folder, which protects nothing. The kind of token is read from the token itself.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { custodyPolicy } from '#protocol/fleet';
import * as v from '#protocol/schema';
import type { CreationSlot } from './remote-token-thread.ts';

export const SOFTHSM_MODULE = '/usr/lib/softhsm/libsofthsm2.so';
const TEMPLATE = join(import.meta.dirname, '../../../softhsm/softhsm2.conf.template');

/** The PIN format that an HSM accepts. */
export interface PinFormat {
  readonly characters: string;
  readonly length: number;
}

/** The certificates of one TPM vendor take up to 240 kB. */
export const VENDORS_BYTES_MAX = 1 << 20;

/**
 * Describes the appliance through which a token is reached. Its image makes the PINs, and the ceremony talks to its
 * agent.
 */
export const applianceLocation = v.strictObject({
  url: v.httpsUrl(255),
  /** The measurements of the images that it may run. */
  images: v.list(v.nonEmptyText(64), 1),
  /** The CA certificates of TPM vendors, in PEM. */
  makers: v.nonEmptyText(VENDORS_BYTES_MAX),
  /** The TPM's endorsement certificate in PEM, if the TPM does not store it. */
  endorsement: v.optional(v.nonEmptyText(1 << 14)),
  /** The digests of the programs that its firmware may run before the image. */
  firmwarePrograms: v.optional(v.array(v.nonEmptyText(64))),
  /** The appliance's attestation key, if it was enrolled before. */
  attestationKey: v.optional(v.string()),
  /** Who runs the TPM, if it is a virtual one. */
  provider: v.optional(v.nonEmptyText(255)),
  /** The ceremony participants' evidence that nobody can clone or restore the token in this HSM. */
  uncloneable: v.optional(v.nonEmptyText(1000)),
  /** The fixed part of the sealed policy, without the fleet entry (appliance/custody/sealed-policy.ts). */
  terms: v.strictObject({
    witnessRootKey: v.string(),
    makers: v.list(v.string(), 1),
    waitSeconds: v.int(0),
    /** The public release key, unless this ceremony makes it. */
    releaseKey: v.optional(v.string()),
  }),
  /**
   * The changeable part of the sealed policy. Images of release 0.4 take none. Its release key defaults to
   * that of `terms`.
   */
  policy: v.optional(v.strictObject({ ...custodyPolicy.entries, releaseKey: v.optional(v.string()) })),
});
export type ApplianceLocation = v.Output<typeof applianceLocation>;
const appliance = v.optional(applianceLocation);

const softhsm = v.strictObject({
  appliance,
  /**
   * The folder with softhsm2.conf and tokens/, relative to the ceremony's folder. It is created if missing.
   */
  softhsm: v.nonEmptyText(),
});

export const hsmLocation = v.strictObject({
  /** Path of the vendor's PKCS#11 module. */
  module: v.pipe(
    v.string(),
    v.check((path) => path.startsWith('/'), 'expected a path that starts with "/"'),
  ),
  /** CK_SLOT_ID of the token to initialise. Needed if there is more than one. */
  slot: v.optional(v.int(0)),
  /** The token's label, if the HSM does not allow the token's name in this ceremony as its label. */
  label: v.optional(v.nonEmptyText(32)),
  /** Serial number of the token, if several have the label. */
  serial: v.optional(v.nonEmptyText()),
  /**
   * For a token that the vendor's tool initialised: the file with the PIN that the tool set, relative to the
   * ceremony's folder. The ceremony replaces the PIN, and removes the file. If the HSM has no C_SetPIN, or
   * with `keepPin`, the custodians get shares of that PIN instead.
   */
  adopt: v.optional(v.strictObject({ pinFile: v.nonEmptyText(), keepPin: v.optional(v.boolean()) })),
  /**
   * Declares that the token is in a real HSM of this class. `reason` is the ceremony participants' evidence
   * (hsm/pkcs11/capabilities/claims.ts).
   */
  hardware: v.optional(
    v.strictObject({
      class: v.picklist(['device', 'host']),
      reason: v.pipe(
        v.string(),
        v.transform((text) => text.trim()),
        v.minLength(1),
        v.maxLength(1000),
      ),
    }),
  ),
  /** The PINs that the HSM takes. By default 24 letters, digits, - and _, or as many as the token allows. */
  pins: v.optional(
    v.strictObject({ characters: v.pipe(v.string(), v.regex(/^[!-~]{10,94}$/)), length: v.int(4, 64) }),
  ),
  /** A name from src/hsm/pkcs11/profiles.ts. By default the HSM is recognised. */
  profile: v.optional(v.nonEmptyText()),
  /** `pReserved` of C_Initialize. */
  initString: v.optional(v.string()),
  /** Environment variables that the vendor's module needs. Never a PIN. */
  environment: v.optional(v.dictionary(v.string(), v.string())),
  /**
   * For an HSM that keeps a token's keys as encrypted files: their folder, relative to the ceremony's, and the
   * variable that names it to the module.
   */
  tokenFiles: v.optional(
    v.strictObject({ variable: v.pipe(v.string(), v.regex(/^\w+$/)), folder: v.nonEmptyText(4096) }),
  ),
});

const inHsm = v.strictObject({ ...hsmLocation.entries, appliance });
export const location = v.lazy((json) => (Object.hasOwn(json ?? {}, 'softhsm') ? softhsm : inHsm));
export type TokenLocation = v.Output<typeof location>;

/**
 * The file with the PIN that a vendor's tool set. @returns undefined if the ceremony initialises the token
 * itself
 */
export const adoptedPinFile = (configured: TokenLocation): string | undefined =>
  'module' in configured ? configured.adopt?.pinFile : undefined;

/** The variables for a token's module. @param folder to which its `tokenFiles` are relative */
export function moduleEnvironment(folder: string, configured: TokenLocation): Record<string, string> {
  const { environment, tokenFiles } = 'module' in configured ? configured : {};
  return { ...environment, ...(tokenFiles && { [tokenFiles.variable]: resolve(folder, tokenFiles.folder) }) };
}

export interface ResolvedLocation {
  readonly location: CreationSlot;
  readonly environment: Readonly<Record<string, string>>;
}

/**
 * Resolves a location. Creates the empty folder and configuration of a new SoftHSM.
 * @param folder the ceremony's folder, an absolute path
 */
export function resolveLocation(folder: string, label: string, configured: TokenLocation): ResolvedLocation {
  if ('softhsm' in configured)
    return {
      location: { module: SOFTHSM_MODULE, label },
      environment: { SOFTHSM2_CONF: ensureSoftHsmConfig(resolve(folder, configured.softhsm)) },
    };
  const { module, slot, serial, profile, initString, hardware } = configured;
  const environment = moduleEnvironment(folder, configured);
  const optional = {
    ...(slot !== undefined && { slot }),
    ...(serial !== undefined && { serial }),
    ...(profile !== undefined && { profile }),
    ...(initString !== undefined && { initString }),
    ...(hardware !== undefined && { claims: { class: hardware.class, simulated: false } }),
  };
  return { location: { module, label: configured.label ?? label, ...optional }, environment };
}

const tokenDirIn = (conf: string): string =>
  resolve(/^\s*directories\.tokendir\s*=\s*(.*?)\s*$/m.exec(readFileSync(conf, 'utf8'))?.[1] ?? '');

function ensureSoftHsmConfig(folder: string): string {
  const own = join(folder, 'softhsm2.conf');
  const tokens = join(folder, 'tokens');
  if (existsSync(own) && (!existsSync(tokens) || tokenDirIn(own) === tokens)) return own;
  // If the folder was mounted or moved, its softhsm2.conf has the original path, and must not be changed. So
  // write a second file.
  const conf = existsSync(own) ? join(folder, 'softhsm2-mounted.conf') : own;
  mkdirSync(tokens, { recursive: true, mode: 0o700 });
  writeFileSync(conf, readFileSync(TEMPLATE, 'utf8').replace('@TOKENS@', tokens), { mode: 0o600 });
  return conf;
}

/**
 * Points SoftHSM at the softhsm2.conf beside a PIN file, if there is one. Call it before the module is
 * loaded, because SoftHSM reads the variable only then.
 */
export function useSoftHsmBeside(pinFile: string | undefined): void {
  const conf = pinFile && join(dirname(resolve(pinFile)), 'softhsm2.conf');
  if (conf && existsSync(conf)) process.env['SOFTHSM2_CONF'] = conf;
}
