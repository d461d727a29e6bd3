/** The statements that cosigners sign when a witness's heartbeat stops (docs/spec/standby.md, "Silence"). */
import type { Id } from '../base/bytes.ts';
import { tryVerify } from '../statements/signed.ts';
import { cosignatureTime } from '../tlog/cosignature.ts';
import { parseNote } from '../tlog/note.ts';
import type { Vkey } from '../tlog/vkey.ts';
import type { Root } from './root.ts';
import { requireStandbyWitness, rootKeyId, witnessIdOf } from './standby-witness.ts';

/**
 * The claim that a log's witness sent no heartbeat for `seconds`, and that its newest root names this
 * standby.
 */
export interface Silence {
  readonly origin: string;
  readonly witness: Id;
  readonly standby: Id;
  readonly seconds: number;
}

/** `replaced`: the cosigner has also permanently stopped cosigning for that witness. */
export type SilenceState = 'silent' | 'replaced';

/**
 * Returns the claim that cosigners must attest before this root's standby witness may take over.
 * @throws `missing`
 */
export function silenceFor(root: Root): Silence {
  const standby = requireStandbyWitness(root);
  return {
    origin: root.log.name,
    witness: witnessIdOf(root),
    standby: rootKeyId(standby),
    seconds: standby.silenceSeconds,
  };
}

/**
 * Returns the text that a cosigner signs, together with the time. The second line is not a number, so the
 * text cannot pass for a checkpoint.
 */
export const silenceText = (state: SilenceState, { origin, witness, standby, seconds }: Silence): string =>
  `holdfast/silence/v1\nstate ${state}\norigin ${origin}\nwitness ${witness}\nstandby ${standby}\nseconds ${seconds}\n`;

/**
 * How long a `silent` statement is valid. (Attack: keep the statements from an outage, and depose the witness
 * a year later.)
 */
export const SILENT_VALID_MS = 7 * 86_400_000;

/** @returns when the cosigner stated this silence or a longer one, in milliseconds since 1970 */
function statedAt(text: string, state: SilenceState, wanted: Silence, cosigner: Vkey): number | undefined {
  return tryVerify(() => {
    const note = parseNote(text);
    const seconds = Number(/\nseconds (\d+)\n$/.exec(note.text)?.[1]);
    const fits = seconds >= wanted.seconds && note.text === silenceText(state, { ...wanted, seconds });
    const time = fits ? cosignatureTime(note, cosigner) : undefined;
    return time && time * 1000;
  });
}

/**
 * Whether the cosigner has stated that it replaced the witness. That statement never expires, so a host needs
 * no clock for it. Invalid statements are ignored.
 */
export const hasReplaced = (cosigner: Vkey, wanted: Silence, statements: readonly string[]): boolean =>
  statements.some((text) => statedAt(text, 'replaced', wanted, cosigner) !== undefined);

/** Whether the cosigner has recently stated the silence, or has already replaced the witness. */
export function hasAttested(
  cosigner: Vkey,
  wanted: Silence,
  statements: readonly string[],
  nowMs: number,
): boolean {
  const times = statements.flatMap((text) => statedAt(text, 'silent', wanted, cosigner) ?? []);
  return times.some((atMs) => nowMs - atMs <= SILENT_VALID_MS) || hasReplaced(cosigner, wanted, statements);
}
