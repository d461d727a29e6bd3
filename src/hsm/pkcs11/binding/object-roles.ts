/**
 * Describes the object of a PKCS#11 call in words, for error messages. A handle's number would tell nobody
 * anything.
 */
import { type Handle, P11, type Template } from './constants.ts';

/** The template that made or found each object. An entry lasts as long as somebody keeps the handle. */
const templates = new WeakMap<Handle, Template>();

export function withRole(handle: Handle, template: Template): Handle {
  templates.set(handle, template);
  return handle;
}

export const roleOfObject = (handle: Handle): string => roleOf(templates.get(handle) ?? {});

const LABELLED = new Map([
  ['counters', 'the counters'],
  ['spare', 'the mark that names the spare'],
  ['kept', 'a stored value'],
  ['code', 'the release key'],
  ['probe', 'a test object'],
  ['check', 'a test object'],
]);

export function roleOf(template: Template): string {
  const label = template[P11.CKA_LABEL];
  if (typeof label === 'string' && label !== '') {
    const name = label.replace(/^holdfast-(check-)?/, '');
    return LABELLED.get(name) ?? `the ${name} key`;
  }
  if (template[P11.CKA_TOKEN] !== false) return 'an object of the token';
  if (template[P11.CKA_CLASS] === P11.CKO_PRIVATE_KEY) return 'a share';
  if (template[P11.CKA_UNWRAP]) return 'a temporary unwrapping key';
  if (template[P11.CKA_WRAP]) return 'a temporary wrapping key';
  if (template[P11.CKA_EXTRACTABLE]) return 'a temporary extractable secret';
  if (template[P11.CKA_CLASS] !== P11.CKO_SECRET_KEY) return 'a temporary key pair';
  return template[P11.CKA_SIGN] ? 'a temporary HMAC key' : 'a result of ECDH';
}

/** Describes the subject of a call that takes no object, such as "the module" or "the token". */
export function roleOfCall(call: string): string {
  if (['C_Initialize', 'C_Finalize', 'C_GetInfo', 'C_GetSlotList'].includes(call)) return 'the module';
  return ['C_InitPIN', 'C_SetPIN'].includes(call) ? 'the new PIN' : 'the token';
}
