/**
 * Destroys a key in its token and checks that it is gone. It cannot be restored in that token. For copies of a
 * host's disk, see docs/operate/ceremonies.md.
 */
import type { KeySpec } from '#hsm/config';
import type { Confirmation, Facts, Step } from '../plan.ts';
import { requireToken, type TokenFolder } from './create-key.ts';

export interface DestroyKeyOptions {
  readonly id: string;
  readonly token: string;
  readonly spec: KeySpec;
  readonly purpose: string;
  readonly dependsOn: readonly string[];
  /** Returns the public key to destroy, if the key has one. Another key with the same label stays. */
  readonly publicKey: (recorded: ReadonlyMap<string, Facts>) => unknown;
  readonly confirm?: readonly Confirmation[];
}

export function destroyKeyStep({
  id,
  token,
  spec,
  purpose,
  dependsOn,
  publicKey,
  confirm = [],
}: DestroyKeyOptions): Step<TokenFolder> {
  return {
    id,
    role: 'operator',
    title: `destroy in ${token} the key ${purpose} (${spec.label})`,
    dependsOn: dependsOn,
    confirm,
    creates: [`${token}: no ${spec.label}`],
    execute: (workspace) => requireToken(workspace, token).destroyKey(spec),
    readBack: async (workspace, recorded) => {
      const existing = await requireToken(workspace, token).readKey(spec);
      return existing !== undefined && existing['publicKey'] === publicKey(recorded)
        ? undefined
        : { gone: spec.label };
    },
    postconditions: [{ must: 'the key is no longer in the token', holds: ({ gone }) => gone === spec.label }],
  };
}
