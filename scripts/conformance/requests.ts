/** What a client signs for each operation, and the complete HTTP body. */

import { NO_ID } from '../../src/protocol/base/bytes.ts';
import type { Schema } from '../../src/protocol/base/schema.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { requests as bodies, type PublicOperation } from '../../src/protocol/codec/client-api.ts';
import { encodeJson } from '../../src/protocol/codec/json.ts';
import { ownerOf } from '../../src/protocol/device/open-secret.ts';
import { addCheck } from '../../src/protocol/oprf/checked.ts';
import { reblind } from '../../src/protocol/oprf/oprf.ts';
import { clientKeyId } from '../../src/protocol/registration/client-key.ts';
import { parseRegistration } from '../../src/protocol/registration/registration.ts';
import { slotId } from '../../src/protocol/registration/slot.ts';
import type { Message } from '../../src/protocol/statements/message.ts';
import { hash, keyId, signMessage } from '../../src/protocol/statements/signed.ts';
import { type Case, run, type Vectors } from './cases.ts';
import { SEQUENCE, sampleStanding, sayAs, spelled } from './proofs.ts';
import { INPUT, sampleRegistration } from './registrations.ts';
import { BACKUP_KEY, bytesOf, CLIENT_KEY, FLEET, PLACE, placeGiven } from './samples.ts';

const CALLER = { way: PLACE.method, clientKey: CLIENT_KEY.publicKey };
const bodyOf = (operation: PublicOperation, own: object) =>
  encodeJson<unknown>(bodies[operation] as Schema<unknown>, {
    method: CALLER.way,
    clientKey: CALLER.clientKey,
    ...own,
  });

export async function requests(): Promise<Vectors> {
  const { registration, sign } = await sampleRegistration();
  const { slot, generation, digest, core } = parseRegistration(registration, FLEET);
  const blind = new Secret(bytesOf('blind 0'));
  const element = addCheck(reblind(INPUT, blind), blind);
  const nothing = { slot: slotId(PLACE), generation: 0, digest: NO_ID, attempt: 0, body: NO_ID };
  const owner = ownerOf(BACKUP_KEY);
  const about = { fleet: FLEET.id, slot, generation, digest };
  const approval = signMessage('owner/approve', { ...about, signer: keyId(owner.publicKey) }, owner.sign);

  const asked = (
    operation: Message<'client/request'>['operation'],
    own: Partial<typeof nothing> = {},
    carried: object = {},
  ): Promise<Case> => {
    const fields = { ...nothing, ...own, nonce: bytesOf(`nonce ${operation}`), expiry: 1_800_000_120n };
    return run(operation, { operation, fleet: FLEET.id, ...CALLER, ...fields }, () => {
      const message = { operation, fleet: FLEET.id, signer: clientKeyId(CLIENT_KEY.publicKey), ...fields };
      const request = signMessage('client/request', message, CLIENT_KEY.sign);
      return { signed: request.bytes, body: bodyOf(operation, { request, ...carried }) };
    });
  };

  const activeRegistration = await sampleStanding();
  const vote = { slot, generation, digest, attempt: 1, element: hash(element), sequence: SEQUENCE };
  const votes = [1, 2, 3].map((i) => sayAs(i, 'node/attempt-vote', vote));
  const confirm = signMessage(
    'unlock/confirm',
    { ...about, attempt: 1, signer: keyId(core.unlockKey) },
    sign,
  );
  const next = { ...about, generation: generation + 1, digest: hash(bytesOf('announced')), bySlot: slot };
  const cancel = signMessage('unlock/cancel', { ...next, signer: keyId(owner.publicKey) }, owner.sign);
  return {
    about:
      'What each operation has signed, and its HTTP body; the signatures in it are each one of many ("Ask the fleet").',
    cases: [
      await asked('status'),
      await asked('register', { generation, digest, body: digest }, { registration, approval }),
      await asked('attempt', { generation, digest, attempt: 1, body: hash(element) }, { element, shown: [] }),
      await asked('events'),
      await asked('wait'),
      await asked('owners'),
      await run(
        'activate',
        {
          ...CALLER,
          registration,
          votes: activeRegistration.votes.map(spelled),
          activation: spelled(activeRegistration.activation),
        },
        () => ({
          body: bodyOf('activate', { activeRegistration }),
        }),
      ),
      await run('confirm', { ...CALLER, confirm: spelled(confirm), votes: votes.map(spelled) }, () => ({
        body: bodyOf('confirm', { confirmed: { confirm, votes } }),
      })),
      await run('cancel', { ...CALLER, by: placeGiven(PLACE), cancel: spelled(cancel) }, () => ({
        body: bodyOf('cancel', { cancelled: { by: PLACE, cancel } }),
      })),
    ],
  };
}
