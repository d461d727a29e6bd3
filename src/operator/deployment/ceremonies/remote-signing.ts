/** The parameters for `holdfast deploy sign --remote`. */
import { readConfiguration } from '#platform/system';
import { fail } from '#protocol/base';
import { buildAttestation } from '../../ceremony/build-attestation.ts';
import { type Context, signParameters } from './later-ceremonies.ts';

/** @param files what the observers' `holdfast ceremony attest` wrote */
export function remoteSignParameters(context: Context, files: readonly string[]): object {
  const { deployment, release } = context;
  // There the release key is all that keeps the operator from the nodes' PINs.
  if (deployment.runtime === 'appliance')
    fail('not-allowed', 'images of appliances are signed only in a room: leave out --remote');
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
  const signing = { ...signParameters(context, release), attendance: undefined };
  return { signing, attestations: Object.fromEntries(attestations) };
}
