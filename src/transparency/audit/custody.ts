/** Says who can open the tokens of a fleet in which TPMs keep PINs (docs/understand/threat-model.md). */
import { changeId, changesOf, type HeldToken, policyDigest } from '#protocol/attestation';
import { toBase64url } from '#protocol/base';
import type { EntryCustody, EntryFleet, EntryNode } from '#protocol/fleet';
import { tokensOf } from '#protocol/spares';
import { ALLOWANCES, checkTpmCustody, custodiesOf, type Root, WAIT_SECONDS } from '#protocol/trust';
import { isPolicyOf } from '../rules/changes.ts';
import { describeChange } from './describe-change.ts';
import { guessBound } from './guess-bound.ts';
import { type Finding, finding } from './report.ts';

const RESIDUAL_ACCESS: Readonly<Record<EntryCustody['waysBack'][number], string>> = {
  pin: 'a PIN that people know or can guess',
  officer: 'a security officer',
  copies: 'copies or clones',
};

const NO_POLICY =
  'Its hosts have no sealed policy. With an image of release 0.4, they do not protect keys from the operator.';
const ADOPTED =
  'Its tokens were adopted from release 0.4. Their past is unproven: the operator may have reached their keys then.';

const daysOf = (seconds: number): string => `${+(seconds / 86_400).toFixed(2)} days`;

/**
 * Lists who or what can open a token.
 * @returns an empty list if the entry lists no residual access, and its waiting time is at least a week
 */
export function openersOf(held: EntryCustody | undefined): string[] {
  if (held === undefined) return ['custodians'];
  const early = held.waitSeconds < WAIT_SECONDS ? [`an image after only ${daysOf(held.waitSeconds)}`] : [];
  return [...held.waysBack.map((access) => RESIDUAL_ACCESS[access]), ...early];
}

export function auditCustody(fleet: EntryFleet, root: Root | undefined): Finding[] {
  if (fleet.custody === undefined) return [];
  const evidence = { fleet: fleet.fleet.id };
  const successor = fleet.policy?.successors?.at(-1);
  const open = fleet.nodes.flatMap((node) => {
    const openers = new Set(custodiesOf(fleet, node).flatMap(openersOf));
    if (
      root &&
      custodiesOf(fleet, node).some(
        (custody) => custody && !root.sides.witness.includes(successor ?? custody.witness),
      )
    )
      openers.add("an image in another witness's log");
    return openers.size > 0 ? `${node.name} by ${[...openers].join(' and by ')}` : [];
  });
  const vouched = root?.custody?.includes(fleet.fleet.id) && !checkTpmCustody(fleet);
  const doubts = [
    ...(open.length === 0 && !vouched
      ? ['The root does not demand this, so a new fleet may do without.']
      : []),
    ...policyDoubts(fleet, root),
  ];
  const who =
    open.length > 0
      ? `TPMs keep PINs, but these can be opened: ${open.join('; ')}.`
      : 'The entry says that TPMs keep all PINs.';
  const result = open.length + doubts.length === 0 ? 'good' : 'noted';
  return [finding('custody', result, [who, ...doubts].join(' '), evidence), ...auditGuesses(fleet)];
}

function policyDoubts({ policy }: EntryFleet, root: Root | undefined): string[] {
  if (policy === undefined) return [NO_POLICY];
  const others = `Its sealed policy trusts a standby, a log or cosigners that the root does not name: ${policy.origin}; ${policy.cosigners.join(', ')}.`;
  return [...(policy.isAdopted ? [ADOPTED] : []), ...(root && !isPolicyOf(root, policy) ? [others] : [])];
}

/**
 * Reports how many guesses the operator can make at most.
 * @returns no finding if people can open a token, because they could guess without limit
 */
function auditGuesses(fleet: EntryFleet): Finding[] {
  const isSealed = fleet.nodes.every((node) =>
    custodiesOf(fleet, node).every((custody) => custody?.waysBack.length === 0),
  );
  if (!isSealed || fleet.policy === undefined) return [];
  const bound = guessBound(fleet);
  const past = bound.ever > bound.now ? ` With the hosts that have retired, that was ${bound.ever}.` : '';
  const message = `By running spares and replaced hosts side by side, the operator can make at most ${bound.now} guesses at a passcode, and as many for each success of its owner.${past} By erasing counters it can repeat those once in ${ALLOWANCES['counter resets'].days} days. Power cuts add at most ${bound.monthly} in ${ALLOWANCES['unclean starts'].days} days.`;
  return [finding('guesses', 'noted', message, { fleet: fleet.fleet.id, ...bound })];
}

export function auditWaiting(fleet: EntryFleet): Finding[] {
  const { id } = fleet.fleet;
  const waitSeconds = Math.min(...(fleet.custody?.map((custody) => custody.waitSeconds) ?? [0]));
  return changesOf(fleet).map((change) =>
    finding(
      'waiting',
      'noted',
      `Hosts accept ${describeChange(change)} once the log has listed it for ${daysOf(waitSeconds)}.`,
      { fleet: id, change: changeId(id, change), ...(change.kind === 'image' && { image: change.image }) },
    ),
  );
}

/** Compares what the entry says of a token with what its host's TPM has signed. */
export function auditHeld(
  fleet: EntryFleet,
  node: EntryNode,
  listed: EntryCustody,
  held: HeldToken | undefined,
): Finding {
  const found = (...args: [Finding['result'], string]) => finding(`custody ${node.name}`, ...args);
  if (held?.bound === undefined) return found('unknown', 'Its host does not hold the token now.');
  const isTrue =
    held.bound.sealingKey === toBase64url(listed.sealingKey) &&
    held.bound.waitSeconds === listed.waitSeconds &&
    (held.gate === undefined || held.gate.witness === listed.witness) &&
    held.storage === listed.storage &&
    held.waysBack.every((access) => listed.waysBack.includes(access));
  if (!isTrue)
    return found('bad', 'Its host holds another token, or has another sealed policy, than the entry says.');
  const hidden = unpublished(fleet, node, held);
  if (hidden !== undefined) return found('bad', `Its host has ${hidden}.`);
  const notes = [
    ...(held.gate?.images.length
      ? [`An upgrade is unfinished: both ${held.gate.images.join(' and ')} can get the PIN.`]
      : []),
    ...(held.gate?.firmwares
      ? [`A firmware update is unfinished: the PIN opens under both ${held.gate.firmwares.join(' and ')}.`]
      : []),
    ...(held.gate?.extraStarts
      ? [`Starts beyond its allowance that the witness approved: ${held.gate.extraStarts}.`]
      : []),
    ...(held.gate?.resets ? [`Times that it has lost its counters: ${held.gate.resets}.`] : []),
    ...(held.unverifiedStarts > 0
      ? [
          `Times that its counters may have been rolled back, each by up to three guesses for a passcode: ${held.unverifiedStarts}. By its own clock: ${held.unverifiedAt.join(', ')}.`,
        ]
      : []),
  ];
  return notes.length > 0
    ? found('noted', notes.join(' '))
    : found('good', 'Its host keeps the PIN, and reports no unverified start.');
}

/**
 * Describes a policy or spare that the host has and the entry does not name. A change that is still waiting
 * counts as published, because hosts accept it one after the other.
 */
function unpublished(fleet: EntryFleet, node: EntryNode, { gate }: HeldToken): string | undefined {
  const changes = changesOf(fleet);
  if (fleet.policy !== undefined) {
    const policies = [
      fleet.policy,
      ...changes.flatMap((change) => (change.kind === 'policy' ? change.policy : [])),
    ];
    if (!policies.some((policy) => policyDigest(policy) === gate?.policy))
      return 'not sealed the policy that the entry names';
  }
  if (gate?.awaitsFirstSpare) return 'the right to certify a spare without a wait';
  const spares = [
    ...tokensOf(fleet, node).map(({ sealingKey }) => toBase64url(sealingKey)),
    ...changes.flatMap((change) => (change.kind === 'spare' ? change.sealingKey : [])),
  ];
  return gate?.spare && !spares.includes(gate.spare) ? 'a spare that the entry does not name' : undefined;
}
