/** Validates `logged.log`, and the cosigners that the deployment file names by their keys. */
import { NOTE_KEY, parseVkey } from '#protocol/notes';
import { tryVerify } from '#protocol/statements';
import { isSafeUrl } from '#transparency/witness';
import type { Deployment } from '../deployment.ts';
import { type Problem, when } from '../file/problems.ts';

export function partnerProblems({ logged, sites }: Deployment): Problem[] {
  const { log, witness, standby, cosigners = [] } = logged ?? {};
  const hasTpmCustody = sites.some(({ custody }) => custody === 'tpm');
  const atLog = (isWrong: boolean, message: string) =>
    when(log !== undefined && isWrong, ['logged', 'log'], message);
  return [
    ...atLog(witness !== undefined, 'set either "log" or "witness"'),
    ...atLog(
      hasTpmCustody,
      '"custody: tpm" needs a witness at another organisation, which approves its changes',
    ),
    ...atLog(standby !== undefined, 'a standby replaces only a witness at another organisation'),
    ...atLog(
      Number(URL.parse(log?.url ?? '')?.port || 443) === log?.operatorPort,
      '"url" and "operatorPort" need different ports',
    ),
    ...cosigners.flatMap((cosigner, i) => {
      if (typeof cosigner === 'string') return [];
      const at = (key: string, isWrong: boolean, message: string) =>
        when(isWrong, ['logged', 'cosigners', i, key], message);
      const vkey = tryVerify(() => parseVkey(cosigner.key));
      const isAllowed = (url: string): boolean => (log ? isSafeUrl(url) : url.startsWith('https:'));
      return [
        ...at('key', vkey === undefined, 'expected a verifier key, NAME+ID+KEY, as the witness publishes it'),
        ...at(
          'key',
          vkey?.type === NOTE_KEY,
          'this key has the type 0x01 of a log: ask for the one for cosignatures, of type 0x04',
        ),
        ...at('name', vkey !== undefined && vkey.name !== cosigner.name, `the key is that of ${vkey?.name}`),
        ...(['url', 'monitoringUrl'] as const).flatMap((key) =>
          at(key, cosigner[key] !== undefined && !isAllowed(cosigner[key]), 'expected an https URL'),
        ),
        ...at(
          'name',
          hasTpmCustody || standby !== undefined,
          'with "custody: tpm" or a standby, each cosigner runs Holdfast and sends an offer',
        ),
      ];
    }),
  ];
}
