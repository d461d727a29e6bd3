/** An interrupted compare-and-swap still checks for other writers when a later call finishes it. */
import { expect, it } from 'vitest';
import { finishActivation } from '../../../src/protocol/quorum/client/activation.ts';
import { Bench } from './bench.ts';
import { phoneOn } from './phone.ts';

it.each([
  [true, true, { kind: 'superseded', mayBeInForce: true }],
  [true, false, { kind: 'deposited' }],
  [false, true, { kind: 'deposited' }],
])(
  'finishActivation, with compare-and-swap %s and a rival’s votes for a later generation %s, returns %o',
  (isSwap, isOvertaken, result) => {
    const bench = new Bench();
    const phone = phoneOn(bench);
    const [first, own, rival] = [phone.dealt(1), phone.dealt(2), bench.deal(3)];
    bench.activateEverywhere(first);
    const certified = bench.certify(own, bench.replacing(own, first));
    if (isOvertaken) bench.certify(rival, bench.replacing(rival, first));
    const pending = { ...certified, ...(isSwap && { replaces: first.registration.digest }) };
    expect(phone.run(finishActivation(phone.client, pending))).toMatchObject(result);
  },
);
