/**
 * Says what a failed check of a fleet means, and what to do, for people who do not know the system. The
 * finding's own message has the details.
 */
import type { CheckName } from '#protocol/trust';
import type { Finding, Outcome } from './report.ts';

export interface Failure {
  /** The problem, in one sentence. */
  readonly problem: string;
  /** The next step for the reader. */
  readonly next: string;
}

const STOP = 'Make no new backup with this vault, and delete nothing. Tell whoever gave you the backup app.';
const WAIT = 'Check the date on your device, and try again tomorrow. Then ask whoever runs the vault.';
const RETRY = 'Check the address and your connection, and try again. Then ask whoever runs the vault.';
const ASK = 'If in doubt, ask whoever runs the vault.';

const stop = (problem: string): Failure => ({ problem, next: STOP });
const wait = (problem: string): Failure => ({ problem, next: WAIT });

const FAILED: Readonly<Record<CheckName, Failure>> = {
  'bundle-form': {
    problem: "What was found here is not a vault's keys, or it is damaged.",
    next: 'Check the address or the file, and fetch it again.',
  },
  roots: {
    problem: 'These keys do not belong to the trust file (root.json), or that file is damaged.',
    next: `Check that the trust file is this vault's. If it is: ${STOP}`,
  },
  'entry-form': stop("The list of the vault's keys is damaged, or somebody changed it."),
  namespace: stop('These keys belong to another vault.'),
  release: stop("The vault's operator did not sign these keys."),
  nodes: stop('A computer of the vault did not confirm the key that is listed for it.'),
  inclusion: stop("These keys are not in the vault's public log, so others may be shown different ones."),
  witness: stop('The witness, who must check all keys, did not confirm these.'),
  operator: stop("The vault's operator did not confirm the public log that has these keys."),
  'third-parties': stop("Too few of those who watch the vault's public log confirmed it."),
  sequence: stop('These keys are older than those that you saw before, or contradict them.'),
  'log-forward': stop("The vault's public log has lost or changed something since you last saw it."),
  validity: wait('These keys are not valid today.'),
  freshness: wait('Nobody has confirmed lately that these keys are still in use.'),
  fleet: {
    problem: 'This vault takes no new backups.',
    next: 'Keep your backups. Ask whoever runs the vault where to move your key.',
  },
  spread: stop('Too many computers of the vault are in one place, or with one organisation.'),
  simulated: {
    problem: 'This vault is for development: its keys are in software, which protects nothing.',
    next: 'Do not keep a real backup with it.',
  },
};

const OTHERS: Readonly<Record<string, (what: string) => string>> = {
  live: (node) => `The computer ${node} gave an answer that does not fit the vault's published keys.`,
  file: (name) => `The file ${name} is not what the operator published.`,
  newer: () => "The vault's keys of today do not follow from the published ones.",
  tokens: () => 'Old hardware of the vault may still exist, and together it would allow unlimited guesses.',
  views: () => 'The vault shows different keys in different places.',
};

/** Whether the finding is about software tokens in a fleet that is not for development. */
export const hasSoftwareTokens = ({ evidence }: Finding): boolean => 'softwareTokens' in evidence;

/** Picks the finding that best explains an outcome. Any other failure matters more than simulated tokens. */
export function worstOf(findings: readonly Finding[], outcome: Outcome): Finding | undefined {
  const worst = findings.filter(({ result }) => result === outcome);
  return worst.find(({ name }) => name !== 'simulated') ?? worst[0];
}

/** @returns undefined for a finding that is no failure */
export function failureOf(found: Finding): Failure | undefined {
  const { name, result, evidence } = found;
  const message = found.message;
  if (result === 'good' || result === 'noted') return undefined;
  if (name === 'bundle-form') return FAILED[name];
  if (result === 'unknown') return { problem: message, next: 'why' in evidence ? RETRY : ASK };
  if (hasSoftwareTokens(found))
    return { problem: message, next: 'Decide whether that is enough for your backups.' };
  if (name === 'roots' && result === 'stale')
    return wait('The list of who may vouch for the vault has expired.');
  if (Object.hasOwn(FAILED, name)) return FAILED[name as CheckName];
  const [kind = '', ...what] = name.split(' ');
  return (result === 'bad' ? stop : wait)(OTHERS[kind]?.(what.join(' ')) ?? message);
}
