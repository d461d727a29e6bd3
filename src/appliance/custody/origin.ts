/**
 * Encodes and decodes the custody state for sealing. Anybody can seal a string for an image, so an operator could
 * plant a state with a PIN that it knows. A state that the image made itself (`isOwn`) therefore carries an HMAC of
 * all its fields, under a key that the TPM gives only to this image. Pure.
 */
import { createHmac } from 'node:crypto';
import type { CustodyState } from './state.ts';

const macOf = (members: object, imageKey: Uint8Array): string =>
  createHmac('sha256', imageKey).update(JSON.stringify(members)).digest('hex');

export function encodeState({ isOwn, ...members }: CustodyState, imageKey: Uint8Array | undefined): string {
  return JSON.stringify({ ...members, origin: isOwn && imageKey ? macOf(members, imageKey) : undefined });
}

export function decodeState(text: string, imageKey: Uint8Array | undefined): CustodyState {
  const { origin, ...members } = JSON.parse(text);
  return { ...members, isOwn: imageKey !== undefined && origin === macOf(members, imageKey) };
}
