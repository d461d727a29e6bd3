/** Tests how many sessions the HSM allows, and what happens to a program that loses its sessions. */
import { HsmError, P11, type Session } from '../../pkcs11/binding/pkcs11.ts';
import { type CheckResult, describeRefusal } from './result.ts';

/** The sessions that a node needs: for two compute threads, the counters' thread, and the TLS engine. */
const SESSIONS_NEEDED = 8;
const SESSIONS_MAX = 64;

export function checkSessions(open: () => Session): CheckResult {
  const sessions: Session[] = [];
  let refusal = '';
  try {
    while (sessions.length < SESSIONS_MAX) sessions.push(open());
  } catch (error) {
    refusal = `; then ${describeRefusal(error)}`;
  }
  for (const session of sessions) session.close();
  const count = sessions.length;
  return {
    works: count >= SESSIONS_NEEDED,
    found: `${count} at once${refusal || ' or more'}; a node needs ${SESSIONS_NEEDED}`,
    numbers: { sessions: count },
  };
}

/**
 * Closes all sessions of this process, as a restart of the HSM does.
 * @param closeAll closes them
 */
export function checkLostSession(open: () => Session, closeAll: () => void): CheckResult {
  const lost = open();
  closeAll();
  const answer = errorOf(() => lost.find({ [P11.CKA_CLASS]: P11.CKO_PRIVATE_KEY }));
  open().close();
  if (answer === undefined) return { works: false, found: 'a session goes on after it was closed' };
  return { works: true, found: `${describeRefusal(answer)}, and a new session works` };
}

function errorOf(call: () => unknown): HsmError | undefined {
  try {
    call();
    return undefined;
  } catch (error) {
    if (error instanceof HsmError) return error;
    throw error;
  }
}
