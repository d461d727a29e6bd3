/** Asks cosigners what they know of a witness that has a standby. The operator and the standby use it. */

import { HttpClient } from '#platform/http';
import { fail, utf8 } from '#protocol/base';
import { NOTE_BYTES_MAX, parseVkey } from '#protocol/notes';
import { silenceFor } from '#protocol/publishing';
import * as v from '#protocol/schema';
import { hash } from '#protocol/statements';
import type { Root } from '#protocol/trust';
import type { Request } from '../partner-files.ts';

/** The answer of `GET /<origin hash>/silence/<witness>`. Only `statement` is signed. */
const silenceReport = v.object({
  heard: v.optional(v.object({ rootVersion: v.int(1), silentSeconds: v.int(0) })),
  statement: v.optional(v.text(4096)),
});
export type SilenceReport = v.Output<typeof silenceReport>;

/** @throws `malformed` */
export const parseSilenceReport = (text: string): SilenceReport =>
  v.decodeJson(silenceReport, v.parseJson(text, 'its answer'), 'its answer');

export interface CosignerReport extends SilenceReport {
  readonly name: string;
  /** The last checkpoint of the log that this cosigner has cosigned. */
  readonly checkpoint?: string | undefined;
  /** A summary for people: the cosigner's name, and whether it hears the witness. */
  readonly summary: string;
}

type Cosigners = Readonly<Request['cosigners']>;

const TIMEOUT_MS = 20_000;

/**
 * Asks all cosigners. A cosigner that fails gives a report that says so.
 * @param root a root that names a standby
 */
export const askCosigners = (cosigners: Cosigners, root: Root): Promise<CosignerReport[]> =>
  Promise.all(cosigners.map((cosigner) => askCosigner(cosigner, root)));

export const statementsIn = (reports: readonly CosignerReport[]): string[] =>
  reports.flatMap(({ statement }) => statement ?? []);

export const summariseReports = (reports: readonly CosignerReport[]): string =>
  reports.map(({ summary }) => summary).join('; ');

async function askCosigner({ vkey, url, authority }: Cosigners[number], root: Root): Promise<CosignerReport> {
  const { name } = parseVkey(vkey);
  const { origin, witness, seconds } = silenceFor(root);
  const limits = { timeoutMs: TIMEOUT_MS, bytesMax: NOTE_BYTES_MAX };
  await using client = new HttpClient({ tls: { ca: authority }, proxy: true, ...limits });
  const get = async (path: string): Promise<string | undefined> => {
    const { status, body } = await client.read(`${url}/${hash(utf8(origin))}/${path}`);
    if (status === 404) return undefined;
    return status === 200 ? body.toString('utf8') : fail('unreachable', `status ${status}`);
  };
  try {
    const text = await get(`silence/${witness}`);
    // Fetch the checkpoint after the statement, because the cosigner may cosign for the witness until it attests
    // `replaced`.
    const checkpoint = await get('checkpoint');
    if (text === undefined) return { name, checkpoint, summary: `${name} does not watch the witness` };
    const report = parseSilenceReport(text);
    return { ...report, name, checkpoint, summary: `${name} ${describeReport(report, seconds)}` };
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    return { name, summary: `${name} cannot be asked (${message || code})` };
  }
}

function describeReport({ heard, statement }: SilenceReport, wantedSeconds: number): string {
  if (heard === undefined) return statement ? 'has replaced the witness' : 'has never heard the witness';
  if (heard.silentSeconds === 0) return `hears the witness, with root ${heard.rootVersion}`;
  const hoursLeft = Math.max(0, Math.ceil((wantedSeconds - heard.silentSeconds) / 3600));
  return `misses the witness of root ${heard.rootVersion} (hours left to wait: ${hoursLeft})`;
}
