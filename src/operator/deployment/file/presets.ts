/**
 * Provides the module settings that `holdfast init --hsm` writes for each vendor. They follow the vendors'
 * documents, and are untested on hardware. The pages in docs/operate name the sources.
 */

export interface Preset {
  /** The manual's page that leads from an empty HSM to a first backup. */
  readonly guide: string;
  /** The module's settings, as lines of YAML. */
  readonly settings: readonly string[];
}

export const PRESETS = {
  luna: {
    guide: 'docs/operate/luna.md',
    settings: [
      'path: /usr/safenet/lunaclient/lib/libCryptoki2_64.so',
      'environment: { ChrystokiConfigurationPath: /etc }',
      'groups: [hsmusers]',
      'readable: [/usr/safenet/lunaclient, /etc/Chrystoki.conf]',
      'writable: [/usr/safenet/lunaclient/lock]',
      'timeoutSeconds: 60 # The client waits 20 s for an HSM before it tries the next.',
      'pins: # With a PIN pad, some firmware takes no more than 16 characters.',
      '  characters: ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789',
      '  length: 16',
      '# hardware: { class: device, reason: HOW YOU KNOW } # if no partition is in an HA group or has a backup',
    ],
  },
  nshield: {
    guide: 'docs/operate/nshield.md',
    settings: [
      'path: /opt/nfast/toolkits/pkcs11/libcknfast.so',
      'tokenFiles: { variable: NFAST_KMLOCAL, folder: kmdata } # Each token has a folder in there.',
      'environment:',
      '  CKNFAST_LOADSHARING: "1" # shows softcards',
      '  CKNFAST_NO_ACCELERATOR_SLOTS: "1"',
      '  CKNFAST_ASSUME_SINGLE_PROCESS: "0"',
      '  CKNFAST_OVERRIDE_SECURITY_ASSURANCES: explicitness # for the copies that a spare needs',
      'groups: [nfast]',
      'writable: [/opt/nfast/sockets]',
      'timeoutSeconds: 60',
    ],
  },
} as const satisfies Readonly<Record<string, Preset>>;

export type PresetName = keyof typeof PRESETS;

/** The folder for the files with the PINs that the vendor's tool has set. */
export const PINS_FOLDER = 'pins';
