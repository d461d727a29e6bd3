/**
 * A session that maps Holdfast's labels to temporary ones. So the code of a ceremony can run as a trial, and
 * nobody can mistake what an interrupted trial leaves for a key of the fleet.
 */
import { utf8 } from '#protocol/base';
import {
  type Handle,
  type KeyPair,
  type Mechanism,
  P11,
  Session,
  type Template,
} from '../pkcs11/binding/pkcs11.ts';
import { TEMPORARY_LABEL } from './temporary.ts';

const REAL_PREFIX = 'holdfast-';
const TRIAL_PREFIX = `${TEMPORARY_LABEL}-`;

function forTrial(template: Template): Template {
  const label = template[P11.CKA_LABEL];
  if (typeof label !== 'string') return template;
  return { ...template, [P11.CKA_LABEL]: TRIAL_PREFIX + label.replace(REAL_PREFIX, '') };
}

const asReal = (label: Uint8Array): Uint8Array =>
  utf8(Buffer.from(label).toString().replace(TRIAL_PREFIX, REAL_PREFIX));

export class TrialSession extends Session {
  override find(template: Template): Handle[] {
    return super.find(forTrial(template));
  }

  override readAll(object: Handle, types: readonly number[], lengths: readonly number[]): Uint8Array[] {
    const values = super.readAll(object, types, lengths);
    return values.map((value, i) => (types[i] === P11.CKA_LABEL ? asReal(value) : value));
  }

  override create(template: Template): Handle {
    return super.create(forTrial(template));
  }

  override change(object: Handle, template: Template): void {
    super.change(object, forTrial(template));
  }

  override generateKey(mechanism: Mechanism, template: Template): Handle {
    return super.generateKey(mechanism, forTrial(template));
  }

  override generateKeyPair(mechanism: Mechanism, publicHalf: Template, privateHalf: Template): KeyPair {
    return super.generateKeyPair(mechanism, forTrial(publicHalf), forTrial(privateHalf));
  }
}
