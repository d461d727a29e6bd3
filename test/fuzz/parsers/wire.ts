/** Binary formats: what is signed, deposited and kept in tokens. */
import { readFileSync } from 'node:fs';
import { decodeObject, encodeObject, type Fields } from '../../../src/hsm/counters/objects.ts';
import { fail, HoldfastError } from '../../../src/protocol/base/errors.ts';
import {
  encodeCore,
  encodeRegistration,
  parseRegistration,
} from '../../../src/protocol/registration/registration.ts';
import {
  decodeMessage,
  encodeMessage,
  type Message,
  messageTypes,
} from '../../../src/protocol/statements/message.ts';
import { FLEET, REGISTRATION, TOMBSTONE } from '../../protocol/statements/fixtures.ts';
import { SAMPLES } from '../../protocol/statements/samples.ts';
import type { Parser } from '../parser.ts';

/** Reads all types at once, because no bytes can be two of them. */
const message: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large'],
  seeds: () => messageTypes.map((type) => encodeMessage(type, SAMPLES[type] as Message<typeof type>)),
  read(bytes) {
    const read = messageTypes.flatMap((type) => {
      try {
        return [encodeMessage(type, decodeMessage(type, bytes))];
      } catch (error) {
        if (error instanceof HoldfastError && this.refuses.includes(error.code)) return [];
        throw error;
      }
    });
    if (read.length > 1) throw new Error('these bytes are messages of two types');
    return read[0];
  },
};

const registration: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large', 'wrong-fleet'],
  seeds: () => [REGISTRATION, TOMBSTONE],
  read(bytes) {
    const { core, shares } = parseRegistration(bytes, FLEET);
    return encodeRegistration(encodeCore(core), shares);
  },
};

/**
 * A seal that anybody can make. The holder of the PIN can, and what is read then is still one object or none.
 */
const openSeal = () => new Uint8Array(32);
const tokenObject: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large', 'token-unsuitable'],
  seeds() {
    const golden = JSON.parse(
      readFileSync(new URL('../../hsm/counters/objects.golden.json', import.meta.url), 'utf8'),
    ) as Record<string, string>;
    return Object.entries(golden).flatMap(([name, hex]) =>
      name === 'slot key' ? [] : [Buffer.from(hex, 'hex').fill(0, hex.length / 2 - 32)],
    );
  },
  read(bytes) {
    const whole = decodeObject(openSeal, bytes);
    if (whole === undefined) return fail('malformed', 'torn, or not ours');
    return encodeObject(openSeal, whole.storeId, whole.kind, whole.body as Fields<typeof whole.kind>).value;
  },
};

export const wire = { message, registration, 'token-object': tokenObject };
