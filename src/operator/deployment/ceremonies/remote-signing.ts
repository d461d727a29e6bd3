/** Builds the ceremony parameters for `holdfast deploy sign --remote`. */
import { readConfiguration } from '#platform/system';
import { fail } from '#protocol/base';
import { buildAttestation } from '../../ceremony/build-attestation.ts';
import { type Context, signParameters } from './later-ceremonies.ts';

/**
 * Checks that the observers have built the same release, and builds the ceremony's parameters.
 * @param files the attestations that the observers wrote with `holdfast ceremony attest`
 */
export function remoteSignParameters(context: Context, files: readonly string[]): object {
  const { deployment, release } = context;
  // On appliances, the release key is all that stops the operator from reading the nodes' PINs, so it is never used
  // remotely.
  if (deployment.runtime === 'appliance')
    fail(
      'not-allowed',
      'an appliance image can be signed only in a ceremony held in person: leave out --remote',
    );
  const attestations = files.map((file) => {
    const { key, signature, release: built } = readConfiguration(file, buildAttestation).value;
    const { name } =
      deployment.people.observers.find((observer) => observer.key === key) ??
      fail('not-signed', `${file} is signed with the key ${key}, which no observer in the file has`);
    if (built.measurement !== release.measurement)
      fail('not-signed', `${name} has built other code than ${release.file}: compare your commits`, {
        theirs: `${built.version} ${built.measurement}`,
        yours: `${release.version} ${release.measurement}`,
      });
    return [name, signature];
  });
  const signing = { ...signParameters(context, release), attendance: undefined, checklists: undefined };
  return { signing, attestations: Object.fromEntries(attestations) };
}
