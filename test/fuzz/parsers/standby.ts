/** What witness, cosigners and operator tell each other about a standby. */
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { cosign } from '../../../src/protocol/tlog/cosignature.ts';
import { formatNote, parseNote, signNote } from '../../../src/protocol/tlog/note.ts';
import { parseRoot } from '../../../src/protocol/trust/root.ts';
import { hasAttested, silenceFor, silenceText } from '../../../src/protocol/trust/silence.ts';
import { takeoverOf } from '../../../src/protocol/trust/standby-witness.ts';
import { heartbeatText, openHeartbeat } from '../../../src/transparency/rules/heartbeat.ts';
import { parseSilenceReport } from '../../../src/transparency/witness/standby/reports.ts';
import { COSIGNERS, standbyRoot } from '../../protocol/trust/standby-world.ts';
import { World } from '../../protocol/trust/world.ts';
import { type Parser, textOf } from '../parser.ts';

const SILENCE = { origin: 'log.example', witness: NO_ID, standby: NO_ID, seconds: 600 };
const cosigner = COSIGNERS[0]!;

/** A cosigner reads the root of a request without verifying it. */
const root: Parser = {
  spelling: 'many',
  refuses: ['malformed', 'too-large', 'missing', 'not-signed'],
  seeds: async () => [(await standbyRoot()).text],
  read(bytes) {
    const read = parseRoot(textOf(bytes));
    silenceFor(read);
    takeoverOf(read);
    return read.text;
  },
};

const heartbeat: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large', 'not-signed'],
  async seeds() {
    const { vkey, sign } = new World().log;
    const text = heartbeatText(NO_ID, await standbyRoot());
    return [formatNote({ text, signatures: [await signNote(text, vkey, sign)] })];
  },
  read(bytes) {
    const text = heartbeatText(NO_ID, openHeartbeat(textOf(bytes), NO_ID));
    return formatNote({ ...parseNote(textOf(bytes)), text });
  },
};

const silence: Parser = {
  spelling: 'many',
  refuses: ['malformed'],
  seeds: () =>
    Promise.all(
      [silenceText('silent', SILENCE), silenceText('replaced', SILENCE)].map(async (text) => {
        const statement = formatNote({
          text,
          signatures: [await cosign(text, cosigner.vkey, 1, cosigner.sign)],
        });
        return JSON.stringify({ heard: { rootVersion: 1, silentSeconds: 600 }, statement });
      }),
    ),
  read(bytes) {
    const report = parseSilenceReport(textOf(bytes));
    return hasAttested(cosigner.vkey, SILENCE, [report.statement ?? ''], 0)
      ? JSON.stringify(report)
      : undefined;
  },
};

export const standby = { 'standby-root': root, heartbeat, silence };
