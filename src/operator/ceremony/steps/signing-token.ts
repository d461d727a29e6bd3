/**
 * Makes a token with a single signing key, such as a release key or a root key. Everybody watches, and the
 * key is read back and tested.
 */

import type { KeySpec } from '#hsm/config';
import { fromBase64url } from '#protocol/base';
import { sealCards } from '../cards/encryption.ts';
import type { RecordedFacts, Step } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { CUSTODY_PROOF } from './common.ts';
import { createKeyStep, misuseStep } from './create-key.ts';
import { misuseStepId } from './node-token.ts';

export const signingKeyStepId = (token: string): string => `${token}/key`;

/**
 * Builds the steps for a token's signing key.
 * @param purpose such as "that signs releases"
 */
export function signingKeySteps(token: string, spec: KeySpec, purpose: string): Step<CeremonyWorkspace>[] {
  return [
    createKeyStep(signingKeyStepId(token), token, spec, purpose, [CUSTODY_PROOF]),
    misuseStep(misuseStepId(token), token, [signingKeyStepId(token)], [spec.kind], {
      [spec.label.replace('holdfast-', '')]: spec,
    }),
  ];
}

/** Returns the public key, 32 bytes. Call it only for recorded steps. */
export const signingKeyOf = (recorded: RecordedFacts, token: string): Uint8Array =>
  fromBase64url(String(recorded.get(signingKeyStepId(token))?.['publicKey']));

export const machinePinFile = (token: string): string => `${token}/pin.age`;

/**
 * Encrypts a token's PIN to a machine, because the operator renews cosignatures weekly from a timer, and custodians
 * cannot come each time. Such a token holds only the key that countersigns the log, which cannot sign fleet
 * entries.
 * @param recipient the age recipient of the machine
 */
export function machinePinStep(token: string, recipient: string): Step<CeremonyWorkspace> {
  const path = machinePinFile(token).split('/');
  return {
    id: `${token}/machine`,
    role: 'operator',
    title: `encrypt the PIN of ${token} to the machine that uses it without custodians (${machinePinFile(token)})`,
    dependsOn: [CUSTODY_PROOF],
    creates: [machinePinFile(token)],
    confirm: [
      {
        by: 'observer',
        statement: `I have seen that the age identity for that machine has the recipient ${recipient}`,
      },
    ],
    execute: async (workspace) =>
      workspace.write(path, await sealCards(await workspace.custody.pin(token, 'user'), recipient)),
    readBack: async (workspace) => {
      const text = workspace.read(...path);
      return text === undefined
        ? undefined
        : { recipient, encrypted: text.startsWith('age-encryption.org/v1') };
    },
    postconditions: [{ must: 'the file is encrypted', holds: ({ encrypted }) => encrypted === true }],
  };
}
