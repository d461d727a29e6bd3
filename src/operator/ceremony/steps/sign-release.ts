/**
 * Signs a release with code-signing keys. Everybody in the room first compares its measurement with their own
 * build. The result is a note (src/node/release/note.ts), which launchers need beside the manifest.
 */

import { noteText } from '#node/release';
import { fromBase64url, toBase64url, toId, utf8 } from '#protocol/base';
import { formatNote, verifyEd25519 } from '#protocol/notes';
import type { RecordedFacts, Step } from '../plan.ts';
import { type KeyedToken, purposeOf, type Release, vkeyOf } from '../plans/release-signing-parameters.ts';
import type { CeremonyWorkspace } from '../run/workspace.ts';
import { OPENING } from './common.ts';
import { requireToken } from './create-key.ts';
import { signingKeyOf, signingKeyStepId } from './signing-token.ts';

export const COMPARE_STEP = 'release/heard';
export const signatureStepId = ({ name }: KeyedToken): string => `${name}/signature`;
const textOf = (release: Release): string => noteText(release, release.measurement);

/**
 * Builds the steps that sign a release.
 * @param signers the tokens whose keys sign, each with its key read back before
 */
export function signReleaseSteps(
  release: Release,
  signers: readonly KeyedToken[],
): Step<CeremonyWorkspace>[] {
  return [compareMeasurementStep(release), ...signers.map((token) => signatureStep(token, release))];
}

export function compareMeasurementStep({ version, platform, measurement }: Release): Step<CeremonyWorkspace> {
  return {
    id: COMPARE_STEP,
    role: 'observer',
    title: `compare the measurement of release ${version} (${platform}) with what was built elsewhere`,
    dependsOn: [OPENING],
    confirm: [
      {
        by: 'observer',
        statement: `I built ${version} for ${platform} from its sources, on a machine of my own, and brought the resulting measurement on paper`,
      },
    ],
    readBack: async () => ({ measurement }),
    postconditions: [
      {
        must: 'the measurement is the one in the parameters',
        holds: (facts) => facts['measurement'] === measurement,
      },
    ],
    readAloud: [
      { what: 'the measurement', onPaper: true, digest: (facts) => toId(String(facts['measurement'])) },
    ],
  };
}

export function signatureStep(token: KeyedToken, release: Release): Step<CeremonyWorkspace> {
  const text = textOf(release);
  const path = ['signatures', `${token.name}.sig`];
  return {
    id: signatureStepId(token),
    role: 'operator',
    title: `sign the release in ${token.name}`,
    dependsOn: [COMPARE_STEP, signingKeyStepId(token.name)],
    creates: [path.join('/')],
    execute: async (workspace) =>
      workspace.write(
        path,
        `${toBase64url(await requireToken(workspace, token.name).sign(purposeOf(token).spec, utf8(text)))}\n`,
      ),
    readBack: async (workspace) => {
      const signature = workspace.read(...path)?.trim();
      return signature === undefined ? undefined : { text, signature };
    },
    postconditions: [
      {
        must: 'the signed note names the measurement that was read aloud',
        holds: (facts) => facts['text'] === text,
      },
      {
        must: 'the signature verifies under the key that was read back',
        holds: ({ signature }, recorded) =>
          verifyEd25519(signingKeyOf(recorded, token.name), utf8(text), fromBase64url(String(signature))),
      },
    ],
  };
}

/** Returns the signed note, once every signature is recorded. */
export function releaseNote(
  release: Release,
  signers: readonly KeyedToken[],
  recorded: RecordedFacts,
): string {
  const signatures = signers.map((token) => {
    const { name, keyId } = vkeyOf(token, recorded);
    return {
      name,
      keyId,
      signature: fromBase64url(String(recorded.get(signatureStepId(token))?.['signature'])),
    };
  });
  return formatNote({ text: textOf(release), signatures });
}
