/**
 * The registry of error codes. Every error that leaves Holdfast has one of these codes, which says what the
 * reader should do next. The message says what was expected and what was found, and the evidence holds
 * numbers. Neither ever holds a secret.
 *
 * Use `assert` for a bug, `HoldfastError` for invalid input or a refused request, and `HoldfastError` with the code
 * `alarm` for a state that must be impossible.
 */

interface CodeEntry {
  /** Status of the HTTP response. */
  readonly http: number;
  /** What the reader should do next. */
  readonly next: string;
  /** The CLI's advice, if `next` is meant for programs. Empty if the error's message already gives advice. */
  readonly forPerson?: string | undefined;
}

// Makes an entry of the registry. The annotation lets bundlers drop the registry from a page that does not
// read it.
const entry = /* @__NO_SIDE_EFFECTS__ */ (http: number, next: string, forPerson?: string): CodeEntry => ({
  http,
  next,
  forPerson,
});

/** For refusals that the client normally resolves by itself, and that a person can do nothing about. */
const RETRY_OR_REPORT = 'Run the command again. If it fails again, tell the operator of the fleet.';

export const codes = {
  malformed: entry(400, 'Correct the input: it does not have the documented form.', ''),
  path: entry(400, 'Name another path, or make this one usable.', ''),
  'weak-passcode': entry(
    400,
    'Choose another passcode: use more digits, or unrelated words. Nothing was done.',
    'Choose more digits, or a few unrelated words.',
  ),
  'too-large': entry(413, 'Send less: the documented bound is in the message.', ''),
  'not-signed': entry(
    401,
    'Sign the exact bytes with the key that is named.',
    'Check who signed it, and that it has not changed since.',
  ),
  'pass-refused': entry(
    401,
    'Log in again. A program gets a fresh access token from the account service, and signs with the key that it names.',
    'Check the user and the profile that this device was set up with (holdfast setup).',
  ),
  'account-service-away': entry(
    503,
    'Try again when the account service is back. Nothing was counted, and nothing is lost.',
  ),
  'request-expired': entry(
    401,
    'Check the clock of the device and sign the request again.',
    'Check the clock of this device, then run the command again.',
  ),
  'wrong-fleet': entry(409, 'Use the fleet entry that this backup names: ask who runs the fleet for it.', ''),
  'not-found': entry(
    404,
    'Nothing is registered here: register first, or check that you are logged in to the right account.',
    '',
  ),
  missing: entry(404, 'Provide what is missing, and try again.', ''),
  'stale-generation': entry(409, 'Ask for the status and take the next generation.', ''),
  'unknown-generation': entry(
    409,
    'This node has not caught up with that generation: send its proof, or ask again later.',
    'A node has not caught up with the others yet. Try again later.',
  ),
  'already-voted': entry(
    409,
    'The node already voted for a different request under this number: use the next number.',
    RETRY_OR_REPORT,
  ),
  'attempt-out-of-range': entry(409, 'Ask for the status and take the next attempt number.', RETRY_OR_REPORT),
  locked: entry(
    423,
    'All guesses are used up. Use another recovery method. A new key opens no backup that was made before.',
    '',
  ),
  'not-certified': entry(403, 'Attach votes of a quorum for exactly these bytes.', RETRY_OR_REPORT),
  'share-refused': entry(
    422,
    'The sealed share does not open for this registration: deal new shares.',
    RETRY_OR_REPORT,
  ),
  'not-allowed': entry(403, 'Repeat this with the backup key of this account.', ''),
  'cooling-off': entry(
    409,
    'Wait until the cooling-off time has passed, then send the same registration again.',
    'Run the same command again after that time.',
  ),
  'held-elsewhere': entry(
    409,
    'Move the key from the other fleet to this one, or delete it there first.',
    '',
  ),
  cancelled: entry(
    409,
    'The owner cancelled this registration for good. Make a new one only if the owner wants it.',
    'Make a new request only if the owner of the account wants it.',
  ),
  quarantined: entry(
    503,
    'A power cut, a replacement or an old copy has put this node’s counts in doubt. The operator runs "holdfast doctor", and may have to resynchronise it ("--resync").',
  ),
  'passkey-refused': entry(
    403,
    'Ask the passkey again, or use another recovery method. Nothing was counted.',
  ),
  'passkey-unsuitable': entry(
    422,
    'Use another passkey, device or browser, or another recovery method. Nothing was stored in the fleet.',
  ),
  'token-full': entry(
    507,
    'The operator must move the counters of the node to its disk ("node.countersDir" in the deployment file), or free space on that disk if they are there already. Existing accounts keep working.',
  ),
  'tenant-full': entry(
    507,
    "Your organisation may have no more accounts here: ask it, or the fleet's operator, to raise its limit.",
  ),
  'token-unavailable': entry(
    503,
    'The node recovers by itself once the operator has repaired its HSM, or the network path to it. Other nodes can serve meanwhile.',
    // Ceremonies and "token check" fail with this code too.
    'Try again when the HSM works.',
  ),
  'token-unsuitable': entry(
    500,
    'The security module lacks something that Holdfast needs: the message names it.',
  ),
  'not-admitted': entry(
    422,
    'Correct the entry: the message names the first item of the admission policy that it fails.',
  ),
  'checkpoint-moved': entry(
    409,
    'Fetch the newest checkpoint, check that it contains every tree seen before, and cosign that checkpoint.',
  ),
  'store-unavailable': entry(
    503,
    'The operator must repair the database of the node, or stop the other process that uses its store. Other nodes can serve meanwhile.',
  ),
  'store-damaged': entry(
    500,
    'Start the node once with "--heal": it then reads its records from the others. Heal one node at a time.',
  ),
  'pin-refused': entry(
    500,
    'Do not try this PIN again, not even by a restart: a few wrong PINs lock the token. Find the right PIN first.',
  ),
  'rate-limited': entry(
    429,
    'Wait as long as the message, or the Retry-After header, says. Nothing was counted.',
    '',
  ),
  overloaded: entry(503, 'Try again later, after the time in the Retry-After header.', 'Try again later.'),
  timeout: entry(
    504,
    'Try again: this continues an unfinished guess, and does not start a new one.',
    'Check that what the message names is running, then run the command again.',
  ),
  'no-quorum': entry(
    503,
    'Too few nodes answered: try again when more are up. Nothing is lost: an interrupted guess resumes, and counts once.',
    'Too few nodes answered: try again when more are up. Nothing is lost, and a passcode that you type again counts only once.',
  ),
  'record-lost': entry(
    503,
    'Tell the operator. A device that has used this key lately brings the record back when it asks for the status. Otherwise deposit the key again.',
    'Tell the operator. On every device that has used this account, run: holdfast status. That brings the record back if the device has it. Otherwise, with a copy of your key: holdfast passcode set --with-key',
  ),
  'untrusted-answer': entry(
    502,
    'An answer does not verify under the fleet entry: report it, and ask another node.',
    'Do not trust this answer. Report it to the operator of the fleet.',
  ),
  'wrong-passcode': entry(
    403,
    'Check what you typed, or use another recovery method. The message says how many guesses are left, and when the next is allowed.',
    'Check what you typed, or use another recovery method: a recovery code or a passkey.',
  ),
  'not-confirmed': entry(
    409,
    'Settle the matter in the room, then run the ceremony again: it continues where it stopped, and asks what happened.',
  ),
  'untrusted-bundle': entry(
    422,
    'Do not use these fleet keys: the message names the check that failed. Report it, and ask another node.',
    'Do not use these fleet keys. Report the failed check to the operator of the fleet.',
  ),
  unreachable: entry(
    502,
    'Check the connection of this machine, and that the server runs. Then run the same command again.',
  ),
  superseded: entry(
    409,
    'A newer key, entry or call has replaced this one: the message names it. Continue with the newer one.',
    '',
  ),
  'untrue-entry': entry(422, 'Correct the fleet entry: the message names the statement that is not true.'),
  unrecognised: entry(502, 'Update this program: it met an error code or a format of a later release.'),
  configuration: entry(500, 'Correct what the message names, and run it again.', ''),
  'release-refused': entry(
    500,
    'Do not start this release. Install it again from where it was published, and check it with "holdfast release verify RELEASE --key release-keys".',
  ),
  'disk-full': entry(
    507,
    'Free disk space, or choose another place, then run the command again. Files that were there before are unchanged.',
  ),
  'other-than-before': entry(
    409,
    'Look at the folder and the disk first. If all is as it should be, run the command again with the option that the message names. Nothing was written.',
    'Look at the folder and the disk first. Nothing was written.',
  ),
  'storage-refused': entry(
    502,
    'The backup storage, or the server that signs its URLs, refuses requests. Check its credentials, its spending cap and its address.',
  ),
  'storage-unfaithful': entry(
    502,
    'This disk or store returns different data from what was written. Restore an earlier backup from it ("holdfast backups TARGET" lists them), and make new ones elsewhere.',
  ),
  system: entry(
    500,
    'The operating system refused: correct what the message names, then run the command again.',
    '',
  ),
  aborted: entry(
    499,
    'The app ended this call with its AbortSignal. Call again to continue.',
    'Run the command again to continue.',
  ),
  'device-storage': entry(
    500,
    'Free space on this device, or repair its storage, and call again.',
    'Free space on this device, or repair its storage, then run the command again.',
  ),
  'device-storage-damaged': entry(
    500,
    'Connect once with "resetStorage": the fleet still has the key.',
    'Set this device up again (holdfast setup) in a new home folder: the fleet still has the key.',
  ),
  alarm: entry(500, 'This must never happen. Stop, keep the evidence, and find the cause.'),
} as const satisfies Record<string, CodeEntry>;

/** A code of the registry. A node serves `/openapi.json`, which says what to do next for each. */
// `| never` makes declarations and the generated reference name this type. Otherwise they list all codes, in
// an order that changes.
export type Code = keyof typeof codes | never;
export type Evidence = Readonly<Record<string, string | number | boolean>>;

/**
 * Length limits that let an error fit into an error response (codec/client-api.ts). Without them, a message
 * could quote outside data of any length.
 */
const MESSAGE_LENGTH_MAX = 1024;
const EVIDENCE_LENGTH_MAX = 512;

function truncate(text: string, lengthMax: number): string {
  return text.length <= lengthMax ? text : `${text.slice(0, lengthMax - 3)}...`;
}

function truncateAll(evidence: Evidence): Evidence {
  const short = ([name, value]: [string, Evidence[string]]) => [
    name,
    typeof value === 'string' ? truncate(value, EVIDENCE_LENGTH_MAX) : value,
  ];
  return Object.fromEntries(Object.entries(evidence).map(short));
}

/**
 * An error of Holdfast. `code` says what to do next, `message` says what was expected and what was found, and
 * `evidence` holds numbers. None of them holds a secret.
 * @example
 * try {
 *   await vault.recover(typed);
 * } catch (error) {
 *   if (error instanceof HoldfastError && error.code === 'no-quorum') showRetry(error.message);
 * }
 */
export class HoldfastError extends Error {
  override readonly name = 'HoldfastError';
  readonly code: Code;
  readonly evidence: Evidence;

  /**
   * Makes an error. It shortens a message or evidence that is too long.
   * @param code the stable code
   * @param message what was expected and what was found
   * @param evidence numbers and names that support the message; never a secret
   * @param cause the error that led to this one
   */
  constructor(code: Code, message: string, evidence: Evidence = {}, cause?: unknown) {
    super(truncate(message, MESSAGE_LENGTH_MAX), cause === undefined ? undefined : { cause });
    this.code = code;
    this.evidence = truncateAll(evidence);
  }
}

export function fail(code: Code, message: string, evidence?: Evidence, cause?: unknown): never {
  throw new HoldfastError(code, message, evidence, cause);
}

/**
 * Throws if `condition` is false. Use it only for conditions that nothing but a bug in this program can
 * break.
 */
export function assert(condition: unknown, what: string): asserts condition {
  if (!condition) throw new Error(`bug: ${what}`);
}

/** Throws for a state that no schedule, crash or dishonest node can cause (docs/spec/protocol.md, "Invariants"). */
export function alarm(what: string, evidence?: Evidence): never {
  return fail('alarm', what, evidence);
}

/** Whether fleet keys were refused only because they are out of date (`isLapse`). */
export const isOutOfDate = (error: unknown): boolean =>
  error instanceof HoldfastError && error.code === 'untrusted-bundle' && error.evidence['outOfDate'] === true;
