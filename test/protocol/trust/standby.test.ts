/** The root that names a standby, and its takeover. */
import { expect, test } from 'vitest';
import { NO_ID, toBase64url } from '../../../src/protocol/base/bytes.ts';
import { verifyNextRoot } from '../../../src/protocol/trust/root-chain.ts';
import { silenceFor, silenceText } from '../../../src/protocol/trust/silence.ts';
import { draftTakeover, takeoverOf } from '../../../src/protocol/trust/standby-witness.ts';
import { heartbeatText } from '../../../src/transparency/rules/heartbeat.ts';
import { noteKey } from '../tlog/keys.ts';
import { COSIGNERS, ROOT_KEYS, STANDBY, signedBy, standbyRoot } from './standby-world.ts';

const root = await standbyRoot();
const { operator, witness, standby } = ROOT_KEYS;

test("a standby witness's takeover needs three signatures: the first witness's, made in advance, the operator's and the standby's", () => {
  expect(verifyNextRoot(root, signedBy(takeoverOf(root), operator, standby)).log.text).toBe(STANDBY.log);
  for (const next of [
    signedBy(takeoverOf(root), operator),
    signedBy(takeoverOf(root), standby),
    signedBy(draftTakeover(root), operator, standby),
  ])
    expect(() => verifyNextRoot(root, next)).toThrow('too few keys');
  expect(() => takeoverOf(signedBy(root))).toThrow('has not signed its takeover');
});

test.for([
  [{ log: noteKey('another.example').vkey.text }, 'another origin'],
  [{ log: root.log.text }, "the witness's key"],
  [{ threshold: 4 }, 'exceeds the number'],
  [{ rootKey: toBase64url(operator.publicKey) }, 'on a side already'],
  [{ rootKey: toBase64url(witness.publicKey) }, 'on a side already'],
  [{ witness: COSIGNERS[0]!.vkey.text }, 'listed twice'],
] as const)('a root is refused if it names a standby witness with %j', async ([changes, message]) => {
  await expect(standbyRoot({ standby: { ...STANDBY, ...changes } })).rejects.toThrow(message);
});

test('the signed heartbeat, silence and takeover texts match the golden file', async () => {
  const texts = [
    heartbeatText(NO_ID, root),
    silenceText('replaced', silenceFor(root)),
    takeoverOf(root).text,
  ];
  await expect(`${texts.join('\n')}\n`).toMatchFileSnapshot('golden/standby.txt');
});
