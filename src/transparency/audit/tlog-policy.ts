/**
 * Writes this project's requirements for a checkpoint as a policy that other tools read (c2sp.org/tlog-policy): the
 * log's signature, and cosignatures of the witness, the operator and some cosigners. The format cannot say how
 * fresh they must be.
 */
import { fail } from '#protocol/base';
import type { Root } from '#protocol/trust';

/**
 * @param wanted how many cosigners must have cosigned
 * @returns the text of a policy file
 * @throws `malformed` if the roots name fewer cosigners
 */
export function policyOf(root: Root, wanted: number): string {
  const { log, witness, operator, version } = root;
  const cosigners = root.cosigners;
  if (wanted > cosigners.length)
    fail('malformed', 'the roots name fewer cosigners', { got: cosigners.length, expected: wanted });
  const others = cosigners.map(({ text }, i) => [`third-party-${i + 1}`, text] as const);
  const lines = [
    `# From version ${version} of root.json`,
    `log ${log.text}`,
    `witness witness ${witness.text}`,
    `witness operator ${operator.text}`,
    ...others.map((other) => `witness ${other.join(' ')}`),
    ...(wanted === 0 ? [] : [`group third-parties ${wanted} ${others.map(([name]) => name).join(' ')}`]),
    `group everybody all witness operator${wanted === 0 ? '' : ' third-parties'}`,
    'quorum everybody',
  ];
  return lines.map((line) => `${line}\n`).join('');
}
