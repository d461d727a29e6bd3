/**
 * The calls that the operator may make to a host in TPM custody without custodians. Each carries the proof it
 * needs.
 */
import { NODE_KEYS } from '#hsm/config';
import { firmwareDigests } from '#protocol/attestation';
import { fail, toBase64url, toId } from '#protocol/base';
import { custodyPolicy } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { approvalSchema, waitProofSchema } from '../custody/gate.ts';
import { isErased } from '../custody/state.ts';
import {
  lastStatement,
  type Takeover,
  takeoverSchema,
  takeoverStatement,
  tokenLineageOf,
} from '../custody/succession.ts';
import type { Anchor } from './anchor.ts';
import type { Custody } from './custody-driver.ts';
import { callWith } from './token-calls.ts';

export function custodyCalls(custody: Custody, anchor: Anchor) {
  return {
    nonce: () => custody.newNonce(),
    adopt: callWith(v.string(), (root) => custody.apply({ kind: 'adopt', root })),
    admitImage: callWith(v.strictObject({ image: v.string(), proof: waitProofSchema }), ({ image, proof }) =>
      custody.apply({ kind: 'admit-image', image: toId(image), proof }),
    ),
    changePolicy: callWith(v.strictObject({ policy: custodyPolicy, proof: waitProofSchema }), (given) =>
      custody.apply({ kind: 'change-policy', ...given }),
    ),
    replaceWitness: callWith(v.list(v.text(4096), 0, 32), (statements) =>
      custody.apply({ kind: 'replace-witness', statements }),
    ),
    /**
     * Seals twice, so that `isOwn` (no other software could have read the state) is cleared before the new firmware
     * can unseal the state. Otherwise the operator could cut the power midway, read the secrets under the new
     * firmware, and then boot the old one, whose quotes would still claim `isOwn`.
     */
    admitFirmware: callWith(
      v.strictObject({ firmware: firmwareDigests, proof: waitProofSchema }),
      async (given) => {
        await custody.apply({ kind: 'admit-firmware', ...given });
        await custody.apply({ kind: 'stage-firmware' });
      },
    ),
    /**
     * Finishes or cancels a firmware update: afterwards only the running firmware can unseal the state. First
     * checks that the token works under that firmware.
     */
    settleFirmware: callWith(v.string(), async (firmware) => {
      await custody.readContents();
      await custody.apply({ kind: 'settle-firmware', firmware: toId(firmware) });
    }),
    extraStart: callWith(v.strictObject({ number: v.int(1), approval: approvalSchema }), async (given) => {
      await custody.apply({ kind: 'extra-start', ...given });
      await anchor.grant(given.number);
    }),
    /** Tests that this token can open a fleet snapshot. Only counts and the receipt leave the token's process. */
    drill: callWith(
      v.strictObject({ lines: v.array(v.string()), isFirst: v.boolean() }),
      ({ lines, isFirst }) => custody.use((token) => token.drillSnapshot(lines, isFirst)),
    ),
    proveTakeover: callWith(v.string(), (succession) => proveTakeover(custody, succession)),
    retire: callWith(v.strictObject({ succession: v.string(), takeover: takeoverSchema }), (given) =>
      retire(custody, given.succession, given.takeover),
    ),
  };
}
export type CustodyCall = keyof ReturnType<typeof custodyCalls>;

async function proveTakeover(custody: Custody, succession: string): Promise<Takeover> {
  const lineage = tokenLineageOf(custody.required, succession);
  const { lacking = fail('not-allowed', 'the successor does not vote yet, or is still trying its shares') } =
    custody.required;
  const stated = { incarnation: lineage.own.incarnation, lacking };
  const signature = await custody.use((token) =>
    token.sign(NODE_KEYS.identity, takeoverStatement(lineage, stated)),
  );
  return { ...stated, signature: toBase64url(signature) };
}

/**
 * Stops a replaced host, and destroys its keys if its successor lacks no share. It may be interrupted and repeated.
 * The signature is given out only after the secrets are erased. Until then, the operator could bring the keys back
 * from an old disk.
 * @returns the signature over `node/destroyed`; undefined if the host has only stopped
 */
async function retire(custody: Custody, succession: string, takeover: Takeover): Promise<string | undefined> {
  await custody.apply({ kind: 'replaced', succession, takeover });
  if (!custody.required.isRedundant) return undefined;
  if (isErased(custody.required)) return custody.required.destroyed;
  await custody.use(async (token) => {
    const destroy = async (role: keyof typeof NODE_KEYS): Promise<void> => token.destroyKey(NODE_KEYS[role]);
    await destroy('sealing');
    if (custody.required.destroyed === undefined) {
      const signature = await token.sign(
        NODE_KEYS.identity,
        lastStatement(tokenLineageOf(custody.required, succession)),
      );
      await custody.apply({ kind: 'destroyed', signature: toBase64url(signature) });
    }
    for (const role of ['tags', 'tls', 'identity'] as const) await destroy(role);
  });
  await custody.apply({ kind: 'erase' });
  custody.close();
  return custody.required.destroyed;
}
