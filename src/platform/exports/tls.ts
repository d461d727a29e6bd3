/** TLS with a private key that stays in a token. */

export { connectorOver } from '../tls/connector.ts';
export {
  fileCredentials,
  type Renewing,
  renewing,
  type TlsCredentials,
  type TlsKey,
} from '../tls/credentials.ts';
export { serveTls } from '../tls/serve.ts';
export { PlaintextSocket, tlsThread } from '../tls/thread.ts';
export { tokenKey } from '../tls/token-key.ts';
