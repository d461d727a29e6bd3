/** Statements of successors, the succession file, and what clients and coordinators make of them. */
import { describe, expect, test } from 'vitest';
import { certifySpare } from '../../../src/hsm/provisioning/certify-spare.ts';
import { packStatement, unpackStatement } from '../../../src/node/core/store/packed-statement.ts';
import { concatBytes, NO_ID } from '../../../src/protocol/base/bytes.ts';
import { envelope } from '../../../src/protocol/codec/client-api.ts';
import { decodeText, encodeText } from '../../../src/protocol/codec/json.ts';
import { helloReply } from '../../../src/protocol/codec/member-values.ts';
import {
  encodeSuccession,
  parseSuccession,
  verifySuccession,
} from '../../../src/protocol/codec/succession.ts';
import { verifyCertificate, verifyNodeStatement } from '../../../src/protocol/quorum/certificate.ts';
import { fetchSpares } from '../../../src/protocol/quorum/client/deposit.ts';
import { fetchStatus } from '../../../src/protocol/quorum/client/status.ts';
import { answerNonce } from '../../../src/protocol/quorum/rollback-evidence.ts';
import { mergeSpares } from '../../../src/protocol/quorum/spares.ts';
import { PASSCODE, slotId } from '../../../src/protocol/registration/slot.ts';
import { verifyP256 as verify } from '../../../src/protocol/registration/unlock.ts';
import { INCARNATION_MAX, LINK_BYTES } from '../../../src/protocol/statements/chain.ts';
import { type Signed, verifySigned } from '../../../src/protocol/statements/signed.ts';
import { newFleet, newPair } from '../../node/server/http/fleet.ts';
import { SPARE_TOKEN, successorsOf } from '../../node/server/http/successors.ts';
import { refusalOf, refused } from '../../refusal.ts';

const { fleet, nodes } = newFleet();
const [a, b] = await Promise.all([2, 1].map((count, i) => successorsOf(fleet, nodes[i]!, count)));
const [a0, a1, a2, b0, b1] = [...a!.tokens, ...b!.tokens] as [Token, Token, Token, Token, Token];
type Token = Awaited<ReturnType<typeof successorsOf>>['tokens'][number];

const subject = { slot: NO_ID, generation: 1, digest: NO_ID };
const voteOf = (token: Token, sequence = token.sequence) =>
  token.says('node/register-vote', { ...subject, sequence });
const [byA0, byA2, byB0, byB1] = (await Promise.all([a0, a2, b0, b1].map((one) => voteOf(one)))) as [
  Signed,
  Signed,
  Signed,
  Signed,
];
const read = (signed: Signed) =>
  refusalOf(() => verifyNodeStatement('node/register-vote', signed, fleet, verify));

describe('a statement signed by an HSM token that replaced a node’s earlier one (a successor)', () => {
  test('counts as that node’s statement, and not in addition to the earlier token’s', () => {
    const certify = (...votes: Signed[]) =>
      verifyCertificate('node/register-vote', votes, subject, fleet, verify);
    expect(certify(byA2, byB1).map(({ signer }) => signer)).toEqual([nodes[0]!.id, nodes[1]!.id]);
    expect(() => certify(byA2, byA0)).toThrow(refused('not-certified', 'twice'));
  });

  test('is refused without its certificate chain, or with any byte of the chain changed', () => {
    const { chain, ...bare } = byA2;
    expect(read(bare)).toBe('not-signed');
    for (let at = 0; at < chain!.length; at += 7) {
      const changed = chain!.map((byte, i) => (i === at ? byte ^ 1 : byte));
      expect(read({ ...bare, chain: changed })).toBe('not-signed');
    }
  });

  test('is refused with a chain of a wrong length', () => {
    for (const length of [0, LINK_BYTES - 1, LINK_BYTES + 1, (INCARNATION_MAX + 1) * LINK_BYTES])
      expect(read({ ...byA2, chain: new Uint8Array(length) })).toBe('malformed');
  });

  test('is refused in the name of another member, also after its chain was verified', async () => {
    expect(read(byB1)).toBe('accepted');
    const { bytes } = await voteOf(a1);
    expect(read({ bytes, signature: await b1.sign(bytes), chain: b1.chain! })).toBe('not-signed');
  });

  test('must have a commit sequence number in its own token’s range, so that an old token cannot appear newer', async () => {
    expect(read(await voteOf(a0, a1.sequence))).toBe('not-signed');
    expect(read(await voteOf(a1, a2.sequence))).toBe('not-signed');
    expect(read(await voteOf(a2, a1.sequence))).toBe('not-signed');
    const fields = { nonce: new Uint8Array(32), found: 0n, readmitted: 0, measurement: NO_ID };
    const hello = async (token: Token) => {
      const signed = await token.says('node/hello', { ...fields, started: a1.sequence });
      return refusalOf(() => verifyNodeStatement('node/hello', signed, fleet, verify));
    };
    expect([await hello(a0), await hello(a1)]).toEqual(['not-signed', 'accepted']);
  });

  test('survives encoding in an envelope, in the answer to a hello, and in a database row', () => {
    const sent = { said: [{ node: nodes[0]!.id, signed: byA2 }], refused: [], votes: [byA2, byB0] };
    expect(decodeText(envelope, encodeText(envelope, sent), 'it')).toEqual(sent);
    const reply = { ...byA2, memory: [byB1] };
    expect(decodeText(helloReply, encodeText(helloReply, reply), 'it')).toEqual(reply);
    for (const signed of [byA0, byA2]) expect(unpackStatement(packStatement(signed))).toEqual(signed);
    expect(packStatement(byA0)).toEqual(concatBytes(byA0.signature, byA0.bytes));
  });

  test('invalidates the start-up answer that carries it if a server strips its chain', () => {
    const [nonce, { chain: _, ...bare }] = [new Uint8Array(32), byA2];
    expect(answerNonce(nonce, [bare])).not.toEqual(answerNonce(nonce, [byA2]));
  });
});

test('a statement that any other kind of key signed is refused if it carries a successor chain', () => {
  const check = (signed: Signed) =>
    verifySigned('node/register-vote', signed, fleet.id, () => a0.identityKey, verify);
  expect(check(byA0).generation).toBe(1);
  expect(() => check({ ...byA0, chain: a1.chain! })).toThrow(refused('malformed', 'no chain'));
});

describe('the signed list of a node’s successive HSM tokens (succession)', () => {
  const { succession } = a!;
  const [first, second] = succession.steps;

  test('is read back from its file, in its own fleet only', () => {
    const text = encodeSuccession(succession);
    expect(parseSuccession(text, [fleet], verify)).toEqual(succession);
    expect(() => parseSuccession(text, [newFleet().fleet], verify)).toThrow(refused('wrong-fleet'));
  });

  test('is refused with steps that are missing, swapped, or of another member or fork', async () => {
    const fork = (await successorsOf(fleet, nodes[0]!, 2)).succession.steps;
    const wrong = [
      [second],
      [second, first],
      b!.succession.steps,
      [first, fork[1]],
      [{ ...first, link: fork[0]!.link }],
    ];
    for (const steps of wrong)
      expect(() => verifySuccession(fleet, nodes[0]!.id, steps as never, verify)).toThrow(
        refused('not-signed'),
      );
  });

  test('can be extended only by its last token, and only with keys that it has not used before', async () => {
    const spare = { identityKey: newPair().publicKey, sealingKey: newPair().publicKey, token: SPARE_TOKEN };
    const certify = ({ sign }: Token, keys = {}) =>
      certifySpare(succession, { sign, sealing: 'x963' }, { ...spare, ...keys });
    await expect(certify(a1)).rejects.toEqual(refused('not-signed'));
    await expect(certify(a2, { sealingKey: a0.sealingKey })).rejects.toEqual(refused('not-allowed'));
    expect((await certify(a2)).incarnations).toHaveLength(4);
  });

  test('cannot grow beyond INCARNATION_MAX tokens', async () => {
    const full = { ...succession, incarnations: [{ ...a2, incarnation: INCARNATION_MAX }] };
    await expect(certifySpare(full, { sign: a2.sign, sealing: 'x963' }, {} as never)).rejects.toEqual(
      refused('not-allowed', 'new fleet'),
    );
  });
});

describe('among the signed statements about spares', () => {
  const [ofA0, ofA1, ofB0] = [a0.spare!.signed, a1.spare!.signed, b0.spare!.signed];

  test('the one from the node’s latest HSM token wins, and an earlier token cannot claim to be later', async () => {
    const { signed: _, ...fields } = a0.spare!;
    const claim = await a0.says('node/spare', { ...fields, incarnation: 5 });
    const spares = mergeSpares(fleet, verify, [ofA0, claim, ofA1, ofA0, byA2, ofB0]);
    expect([...spares.values()].map(({ signed }) => signed)).toEqual([ofA1, ofB0]);
    expect(mergeSpares(fleet, verify, [ofA0, ofA1], spares)).toBe(spares);
  });

  /** @param shown what one coordinator after the other sends with the statuses of `a2` and `b0` */
  async function depositorSees(...shown: Signed[][]) {
    const client = { fleet, verify, place: { tenant: 't', account: NO_ID, method: PASSCODE } };
    const nonce = new Uint8Array(32);
    const counters = {
      generation: 0,
      digest: NO_ID,
      voted: 0,
      tried: 0,
      cleared: 0,
      locked: false,
      voting: true,
    };
    const fields = { ...counters, slot: slotId(client.place), nonce };
    const said = await Promise.all(
      [a2, b0].map(async ({ says, sequence }, i) => ({
        node: nodes[i]!.id,
        signed: await says('node/status', { ...fields, sequence }),
      })),
    );
    const machine = (function* () {
      return yield* fetchSpares(client, yield* fetchStatus(client));
    })();
    let [step, asked] = [machine.next(), 0];
    while (!step.done)
      step = machine.next(
        step.value.kind === 'call' ? { said, refused: [], spares: shown[asked++] } : { nonce },
      );
    return { asked, incarnation: step.value.get(nodes[0]!.id)?.incarnation };
  }

  test('a depositing client asks further nodes only until it has the key of each successor token that reported a status', async () => {
    expect(await depositorSees([ofA1])).toEqual({ asked: 1, incarnation: 1 });
    expect(await depositorSees([ofA0], [ofA1])).toEqual({ asked: 2, incarnation: 1 });
    expect(await depositorSees()).toEqual({ asked: 3, incarnation: undefined });
  });
});
