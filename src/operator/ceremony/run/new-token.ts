/** Checks a token in an HSM that a ceremony will initialise or adopt. It changes no PIN, and leaves no object. */
import { accessSync, constants } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { CARD_PIN_LENGTH_MAX, fitPinFormat } from '#hsm/config';
import { isHaGroup } from '#hsm/token';
import { withLockFile } from '#platform/deployment';
import { readSecret } from '#platform/system';
import { fail, HoldfastError } from '#protocol/base';
import type { Step } from '../plan.ts';
import { inspectStepId } from '../steps/common.ts';
import { locationsIn } from '../transcript/correction.ts';
import { isForNode, judge, runTrial, stepsOn, type Trial } from './trial.ts';

export interface NewToken extends Trial {
  /** The ceremony's folder. */
  readonly folder: string;
  readonly triesWrongPin: boolean;
}

export async function checkNewToken(subject: NewToken): Promise<void> {
  const { name, slot, configured, folder, findings } = subject;
  const { adopt } = configured;
  if (slot['initialised'] === (adopt === undefined))
    fail('configuration', adopt ? 'it is not there' : 'it is initialised, and must be blank');
  judge(subject, inspectStepId(name), slot, new Map());
  const isFound = !findings.hasFailed;
  checkNewPins(subject);
  const impossible = await checkWithoutLogin(subject);
  if (adopt === undefined)
    return findings.add(
      'incomplete',
      'it is blank, so its keys and its space cannot be tried. With "adopt" they can',
    );
  // Stop unless the expected token was found, so that a PIN is never tried on another token.
  if (!isFound) return;
  const pinFile = resolve(folder, adopt.pinFile);
  checkPinFile(subject, pinFile);
  // Take a lock, because two concurrent checks would remove each other's temporary objects from the token.
  await withLockFile(`${pinFile}.lock`, () => checkWithLogin(subject, impossible));
}

/** Runs the checks that need no PIN, and returns the steps that cannot work. */
export async function checkWithoutLogin(subject: NewToken): Promise<Step<never>[]> {
  const { token, findings, configured } = subject;
  const { ignoresPin, unfitForNode, lacksEd25519, labels } = await token.findProblems();
  if (ignoresPin) findings.refuse(ignoresPin);
  // Skip an adopted token (one that its vendor's tool initialised): the probe after the login reports the same.
  if (unfitForNode && isForNode(subject) && configured.adopt === undefined) findings.refuse(unfitForNode);
  checkOwnFiles(subject, labels);
  const impossible = stepsOn(subject).filter(({ makesKey }) => lacksEd25519 && makesKey?.kind === 'ed25519');
  for (const { title } of impossible)
    findings.refuse(
      `it has no Ed25519, so it cannot ${title}. Name another token. Only "signing" and "logged.tokens" need Ed25519, and nodes and spares do not`,
    );
  return impossible;
}

/** Checks that a token's folder holds no other token, because the whole folder goes to its host. */
function checkOwnFiles(
  { plan, configured: { tokenFiles }, findings }: NewToken,
  labels: readonly string[],
): void {
  if (tokenFiles === undefined) return;
  const intended = Object.entries(locationsIn(plan)).flatMap(([name, other]) =>
    'module' in other && other.tokenFiles?.folder === tokenFiles.folder ? (other.label ?? name) : [],
  );
  for (const label of labels.filter((label) => !intended.includes(label)))
    findings.refuse(`its folder also holds the token ${label}, whose files would reach the wrong host`);
}

function checkNewPins({ configured: { adopt, pins }, slot, findings }: NewToken): void {
  if (adopt?.keepPin) return;
  if (adopt && isHaGroup({ model: String(slot['model']) }))
    findings.add('incomplete', 'an HA group may refuse to change its PIN: "adopt.keepPin" keeps that');
  try {
    fitPinFormat(pins, slot['pinLengths'] as [number, number]);
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    // An adopted token may be unable to change PINs, so this is no error yet. The ceremony finds out before
    // it makes cards.
    if (adopt && pins === undefined)
      findings.add('incomplete', `${error.message}. This does not matter if it cannot change PINs`);
    else findings.refuse(error.message);
  }
}

function checkPinFile({ configured, findings }: NewToken, file: string): void {
  const isTooLong = Buffer.byteLength(readSecret(file, 'the PIN file')) > CARD_PIN_LENGTH_MAX;
  const tooLong = `its PIN does not fit on a card, which holds ${CARD_PIN_LENGTH_MAX} characters`;
  if (isTooLong && configured.adopt?.keepPin) findings.refuse(tooLong);
  else if (isTooLong) findings.add('incomplete', `${tooLong}. That matters if the HSM cannot change PINs`);
  try {
    accessSync(dirname(file), constants.W_OK);
  } catch (error) {
    fail('configuration', `the ceremony cannot remove ${file}: make its folder writable`, {}, error);
  }
}

async function checkWithLogin(subject: NewToken, impossible: readonly Step<never>[]): Promise<void> {
  const { token, findings, triesWrongPin } = subject;
  // This is the first login. If the PIN is refused, the check ends here, and so uses up only one PIN attempt.
  const vendorKeys = await token.clear();
  if (vendorKeys.length > 0)
    findings.add(
      'incomplete',
      `only the ceremony tries the keys that are in it already: ${vendorKeys.join(', ')}`,
    );
  if (triesWrongPin) {
    const { works, found } = await token.tryWrongPin();
    if (works === false) findings.refuse(found);
    else findings.add(works ? 'ok' : 'incomplete', found);
  }
  await runTrial(subject, impossible);
  if (!findings.hasFailed) findings.add('ok', 'it does all that the plan needs of it');
}
