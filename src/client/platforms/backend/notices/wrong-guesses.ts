/**
 * Decides when guesses at a passcode call for a warning. Nodes cannot tell whether a guess was right, so a guess is
 * wrong unless a success follows. Only a quorum takes part in each guess, so the reports of all nodes count together.
 */
import { PASSCODE_GUESSES_MAX } from '#protocol/registration';
import type { Notice } from './verify.ts';

/** People mistype too, so the warning comes only once half of the guesses are used. */
const WRONG_GUESSES_TO_WARN = PASSCODE_GUESSES_MAX / 2;

/**
 * Tells whether a notice reports the fifth wrong guess in a row. A later guess counts too, unless a quorum has
 * reported five before it. (Attack: a lying node invents guesses, so that no real guess is exactly the fifth.)
 * @param notices the account's notices that arrive before this one's message is due, including this one
 */
export function needsGuessWarning(notice: Notice, notices: readonly Notice[]): boolean {
  const { event, way, fleet, generation, quorum, attempt: latest = 0 } = notice;
  if (event !== 'guess') return false;
  const recent = notices.filter(
    ({ attempt = 0, ...other }) =>
      other.way === way &&
      other.fleet === fleet &&
      other.generation === generation &&
      attempt <= latest &&
      attempt > latest - PASSCODE_GUESSES_MAX,
  );
  const wrong = [...nodesByWrongGuess(recent, quorum)];
  const confirmedBefore = wrong.filter(([attempt, nodes]) => attempt < latest && nodes.length >= quorum);
  return wrong.length >= WRONG_GUESSES_TO_WARN && confirmedBefore.length < WRONG_GUESSES_TO_WARN;
}

/**
 * Returns the nodes that report each guess that no success has cleared. A success clears the reports of its own
 * node, and those of all nodes if a quorum reports it. (Attack: a lying node invents a success after each guess.)
 */
function nodesByWrongGuess(
  notices: readonly Notice[],
  quorum: number,
): ReadonlyMap<number, readonly string[]> {
  const successes = [...nodesByAttempt(notices.filter(({ event }) => event === 'success'))];
  const isCleared = ({ node, attempt = 0 }: Notice): boolean =>
    successes.some(
      ([cleared, nodes]) => cleared >= attempt && (nodes.includes(node) || nodes.length >= quorum),
    );
  return nodesByAttempt(notices.filter((notice) => notice.event === 'guess' && !isCleared(notice)));
}

function nodesByAttempt(notices: readonly Notice[]): ReadonlyMap<number, readonly string[]> {
  const byAttempt = new Map<number, readonly string[]>();
  for (const { node, attempt = 0 } of notices) {
    const nodes = byAttempt.get(attempt) ?? [];
    if (!nodes.includes(node)) byAttempt.set(attempt, [...nodes, node]);
  }
  return byAttempt;
}
