/** The steps by which people compare a root, sign it with root keys in tokens, and write it to a file. */
import type { KeySpec } from '#hsm/config';
import { fromBase64url, fromUtf8, toBase64url, toId, utf8 } from '#protocol/base';
import { verifyEd25519 } from '#protocol/notes';
import { hash } from '#protocol/statements';
import type { RecordedFacts, Step } from '../plan.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { requireToken } from './create-key.ts';
import { signingKeyOf } from './signing-token.ts';

export const ROOT_KEY: KeySpec = { label: 'holdfast-root', kind: 'ed25519' };
export const ROOT_FILE = 'root.json';

const COMPARE_STEP = 'root/heard';
const signatureStepId = (name: string): string => `${name}/signature`;
/** Returns a token's signature of the root. Call it only for recorded steps. */
export const signatureOf = (recorded: RecordedFacts, name: string): Uint8Array =>
  fromBase64url(String(recorded.get(signatureStepId(name))?.['signature']));

/** Returns the bytes that the root keys sign. */
type Bytes = (recorded: RecordedFacts) => Uint8Array;

interface CompareRootOptions {
  readonly version: number;
  readonly namespace: string;
  readonly dependsOn: readonly string[];
  readonly bytes: Bytes;
}

export function compareRootStep({
  version,
  namespace,
  dependsOn,
  bytes,
}: CompareRootOptions): Step<CeremonyWorkspace> {
  const digest = (recorded: RecordedFacts): string => hash(bytes(recorded));
  return {
    id: COMPARE_STEP,
    role: 'observer',
    title: `compare what both sides are about to sign: the root of ${namespace}, version ${version}`,
    dependsOn,
    confirm: [
      {
        by: 'observer',
        statement:
          'the keys of release, log, witness, operator and third parties in the parameters are those that their owners told me or have published',
      },
    ],
    readBack: async (_workspace, recorded) => ({
      digest: digest(recorded),
      bytes: fromUtf8(bytes(recorded)),
    }),
    postconditions: [
      {
        must: 'it names the root keys that were read back, and what was chosen',
        holds: (facts, recorded) => facts['digest'] === digest(recorded),
      },
    ],
    readAloud: [{ what: 'the digest of what is signed', digest: (facts) => toId(String(facts['digest'])) }],
    sign: true,
  };
}

export function signRootStep(name: string, bytes: Bytes): Step<CeremonyWorkspace> {
  const path = ['signatures', `${name}.sig`];
  return {
    id: signatureStepId(name),
    role: 'operator',
    title: `sign the root in ${name}`,
    dependsOn: [COMPARE_STEP],
    creates: [path.join('/')],
    execute: async (workspace, recorded) =>
      workspace.write(
        path,
        `${toBase64url(await requireToken(workspace, name).sign(ROOT_KEY, bytes(recorded)))}\n`,
      ),
    readBack: async (workspace) => {
      const signature = workspace.read(...path)?.trim();
      return signature === undefined ? undefined : { signature };
    },
    postconditions: [
      {
        must: 'the signature verifies under the key that was read back, over the root whose digest was read aloud',
        holds: ({ signature }, recorded) =>
          verifyEd25519(signingKeyOf(recorded, name), bytes(recorded), fromBase64url(String(signature))),
      },
    ],
  };
}

/**
 * Builds the step that writes the root.
 * @param names the tokens that sign here
 * @param text returns the root with its signatures
 */
export function writeRootStep(
  names: readonly string[],
  title: string,
  text: (recorded: RecordedFacts) => string,
): Step<CeremonyWorkspace> {
  return {
    id: 'root/file',
    role: 'operator',
    title: `${title} (${ROOT_FILE})`,
    dependsOn: names.map(signatureStepId),
    creates: [ROOT_FILE],
    execute: async (workspace, recorded) => workspace.write([ROOT_FILE], text(recorded)),
    readBack: async (workspace) => {
      const digest = workspace.digest(ROOT_FILE);
      return digest === undefined ? undefined : { digest };
    },
    postconditions: [
      {
        must: 'it is the root that both sides signed',
        holds: ({ digest }, recorded) => digest === hash(utf8(text(recorded))),
      },
    ],
    sign: true,
  };
}
