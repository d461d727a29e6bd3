/**
 * For an app's backend: signs the access tokens with which its users' devices reach the fleet.
 * `@holdfast/client/signer`.
 * @module client-signer
 */
export { createSigner, type Signer, type SignerOptions } from './signer.ts';
