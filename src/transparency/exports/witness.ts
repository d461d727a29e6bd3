/** A witness's configuration and key file. */

export type { ConfigFile } from '../witness/config.ts';
export { makeKeyFile } from '../witness/keys/tls.ts';
