/** What people type, bring on paper or write down in a ceremony, and passes. */

import { generateRecoveryCode, readRecoveryCode } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { formatHandoff, parseHandoff } from '../../../src/backup/device/account/browser-handoff.ts';
import { formatKey64, parseKey64 } from '../../../src/backup/device/account/key64.ts';
import { normalisePasscode } from '../../../src/client/vault/passcode/passcode.ts';
import { codeOn } from '../../../src/hsm/pin/card.ts';
import { type PinId, readCode } from '../../../src/hsm/pin/shares.ts';
import {
  formatLine,
  readLine,
  refusal,
  shareMessage,
  unlockState,
} from '../../../src/hsm/pin/unlock-messages.ts';
import { cardOf, readCards } from '../../../src/operator/ceremony/cards/print.ts';
import { splitPin } from '../../../src/operator/ceremony/cards/split.ts';
import { parseTranscript, TRANSCRIPT_TYPE } from '../../../src/operator/ceremony/transcript/transcript.ts';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { HoldfastError } from '../../../src/protocol/base/errors.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { formatLink, parseLink } from '../../../src/transparency/web/link.ts';
import { claims, newClientKey, newIssuer, verifierWith } from '../../node/server/http/passes.ts';
import { type Parser, textOf } from '../parser.ts';

const random = (length: number) => Uint8Array.from({ length }, (_, i) => (i * 37 + 11) & 255);

const recoveryCode: Parser = {
  spelling: 'many',
  refuses: ['malformed', 'too-large'],
  seeds: () => [generateRecoveryCode(random).reveal()],
  read: (bytes) => readRecoveryCode(textOf(bytes)).reveal(),
};

const passcode: Parser = {
  spelling: 'many',
  refuses: ['malformed', 'too-large'],
  seeds: () => ['271828', ' \uff12\uff17\uff11828 ', 'correct horse'],
  read: (bytes) => normalisePasscode(textOf(bytes)).reveal(),
};

const key64: Parser = {
  spelling: 'many',
  refuses: ['malformed', 'too-large'],
  seeds: () => [formatKey64(new Secret(random(32))).reveal()],
  read: (bytes) => formatKey64(parseKey64(textOf(bytes))).reveal(),
};

const entrusted: PinId = { ceremony: 'spring fleet', token: 'node-1', pin: 'user' };
const cards = async () =>
  (await splitPin(new Secret('314159'), entrusted, ['Ada', 'Ben', 'Cleo'], 2, random)).map((share) =>
    cardOf(share).reveal(),
  );

const card: Parser = {
  spelling: 'many',
  refuses: ['malformed', 'too-large'],
  seeds: async () => [(await cards()).join('\n'), ...(await cards())],
  read: (bytes) =>
    readCards(textOf(bytes))
      .map((share) => cardOf(share).reveal())
      .join('\n'),
};

const code: Parser = {
  spelling: 'many',
  refuses: ['malformed', 'too-large'],
  seeds: async () => (await cards()).map((text) => codeOn(text)),
  read(bytes) {
    const share = readCode(textOf(bytes), entrusted);
    return codeOn(cardOf({ ...share, custodian: 'Ada' }).reveal());
  },
};

const deskLine: Parser = {
  spelling: 'many',
  refuses: ['malformed'],
  seeds: () => [
    formatLine({ share: 'hfs1' }),
    formatLine({
      type: 'holdfast/custody/v1',
      ceremony: 'c',
      token: 't',
      given: [{ index: 1, custodian: 'Ada' }],
      needed: 2,
    }),
    formatLine({ error: { code: 'malformed', message: 'no', evidence: { got: 1 } } }),
  ],
  read(bytes) {
    const text = textOf(bytes);
    for (const schema of [shareMessage, unlockState]) {
      try {
        return formatLine(readLine<object>(schema, text));
      } catch (error) {
        if (!(error instanceof HoldfastError)) throw error;
      }
    }
    return formatLine(readLine(refusal, text));
  },
};

const transcript: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large'],
  seeds() {
    const facts = {
      format: TRANSCRIPT_TYPE,
      plan: 'first-fleet',
      digest: NO_ID,
      parameters: { nodes: [{ name: 'node-1', ports: [1, 2] }], quorum: 2, yes: true },
    };
    const begin = {
      sequence: 1,
      previous: NO_ID,
      time: '2026-01-01T00:00:00.000Z',
      step: 'begin',
      role: 'operator',
      who: ['Ada'],
      found: false,
    };
    return [`${JSON.stringify({ ...begin, facts })}\n`, ''];
  },
  read: (bytes) =>
    parseTranscript(textOf(bytes))
      .lines.map((one) => `${JSON.stringify(one)}\n`)
      .join(''),
};

const clientKey = newClientKey();
const issuer = newIssuer();
const accessTokens = issuer.then(({ jwks }) => verifierWith(jwks, 'example'));
const accessToken: Parser = {
  spelling: 'one',
  refuses: ['pass-refused'],
  seeds: async () => [await (await issuer).sign(claims(clientKey, Date.now()))],
  async read(bytes) {
    return (
      await (await accessTokens).check(new TextDecoder('latin1').decode(bytes), PASSCODE, clientKey)
    ).accessToken.reveal();
  },
};

/** A link to the verification page. */
const link: Parser = {
  spelling: 'many',
  refuses: [],
  seeds: () => [
    `https://a.example/verify.html${formatLink({ address: 'https://b.example/evidence', root: NO_ID })}`,
    'b.example:8443/x',
  ],
  read(bytes) {
    const request = parseLink(new TextDecoder().decode(bytes));
    return request && formatLink(request);
  },
};

/** A link from a terminal to the web client. */
const errand: Parser = {
  spelling: 'many',
  refuses: [],
  seeds: () => [formatHandoff({ does: 'key', port: 4711, recipient: `age1${'q'.repeat(58)}` })],
  read(bytes) {
    const read = parseHandoff(new TextDecoder().decode(bytes));
    return read && formatHandoff(read);
  },
};

export const people = {
  'recovery-code': recoveryCode,
  passcode,
  key64,
  card,
  code,
  'desk-line': deskLine,
  transcript,
  'access-token': accessToken,
  link,
  errand,
};
