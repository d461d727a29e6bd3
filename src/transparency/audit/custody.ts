/** Says who can open the tokens of a fleet in which TPMs keep PINs (docs/understand/threat-model.md). */
import type { HeldToken } from '#protocol/attestation';
import { toBase64url } from '#protocol/base';
import type { EntryCustody, EntryFleet, EntryNode } from '#protocol/formats';
import { checkTpmCustody, custodiesOf, type Root, WAIT_SECONDS } from '#protocol/trust';
import { type Finding, finding } from './report.ts';

const WAYS_BACK: Readonly<Record<EntryCustody['waysBack'][number], string>> = {
  pin: 'a PIN that people know or can guess',
  officer: 'a security officer',
  copies: 'copies or clones',
};

const EXPERIMENTAL = 'TPM custody is experimental, and does not protect keys from the operator.';

const daysOf = (seconds: number): string => `${+(seconds / 86_400).toFixed(2)} days`;

/** @returns nothing if the entry lists no way back, and a wait of at least a week */
export function openersOf(held: EntryCustody | undefined): string[] {
  if (held === undefined) return ['custodians'];
  const early = held.waitSeconds < WAIT_SECONDS ? [`an image after only ${daysOf(held.waitSeconds)}`] : [];
  return [...held.waysBack.map((way) => WAYS_BACK[way]), ...early];
}

export function auditCustody(fleet: EntryFleet, root: Root | undefined): Finding[] {
  if (fleet.custody === undefined) return [];
  const evidence = { fleet: fleet.fleet.id };
  const open = fleet.nodes.flatMap((node) => {
    const openers = new Set(custodiesOf(fleet, node).flatMap(openersOf));
    if (root && custodiesOf(fleet, node).some((one) => one && !root.sides.witness.includes(one.witness)))
      openers.add("an image in another witness's log");
    return openers.size > 0 ? `${node.name} by ${[...openers].join(' and by ')}` : [];
  });
  const vouched = root?.custody?.includes(fleet.fleet.id) && !checkTpmCustody(fleet);
  const closed = `The entry says that TPMs keep all PINs. ${EXPERIMENTAL}${vouched ? '' : ' The root does not demand this, so a new fleet may do without.'}`;
  const waitSeconds = Math.min(...fleet.custody.map((one) => one.waitSeconds));
  return [
    open.length > 0
      ? finding(
          'custody',
          'noted',
          `TPMs keep PINs, but these can be opened: ${open.join('; ')}. ${EXPERIMENTAL}`,
          evidence,
        )
      : finding('custody', vouched ? 'good' : 'noted', closed, evidence),
    ...(fleet.waiting ?? []).map((image) =>
      finding(
        'waiting',
        'noted',
        `A new image is waiting. It can get the PINs ${daysOf(waitSeconds)} after this entry was logged.`,
        {
          ...evidence,
          image,
        },
      ),
    ),
  ];
}

/** Compares what the entry says of a token with what its host's TPM has signed. */
export function auditHeld({ name }: EntryNode, listed: EntryCustody, held: HeldToken | undefined): Finding {
  const found = (...args: [Finding['result'], string]) => finding(`custody ${name}`, ...args);
  if (held?.bound === undefined) return found('unknown', 'Its host does not hold the token now.');
  const isTrue =
    held.bound.sealingKey === toBase64url(listed.sealingKey) &&
    held.bound.waitSeconds === listed.waitSeconds &&
    held.storage === listed.storage &&
    held.waysBack.every((way) => listed.waysBack.includes(way));
  if (!isTrue) return found('bad', 'Its host holds another token, or on other terms, than the entry says.');
  if (held.unverifiedStarts === 0)
    return found('good', 'Its host keeps the PIN, and reports no unverified start.');
  return found(
    'noted',
    `Times that its counters may have been rolled back, each by up to three guesses for a passcode: ${held.unverifiedStarts}. By its own clock: ${held.unverifiedAt.join(', ')}.`,
  );
}
