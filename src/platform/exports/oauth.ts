/** What an OAuth client needs. It runs in browsers too. */

export { clientAuth } from '../http/oauth-client.ts';
