/** Opens an account with a trial fleet's login and storage, in a page or a worker. */
import { openBackupAccount } from '@holdfast/client';
import { serverStorage } from '@holdfast/client/history';

export function openAccount({ profile, userId }) {
  const relayed = (url, init) => fetch(url.replace('https://', `${profile.webClient}/relay/`), init);
  const login = async ({ nonce }) =>
    (await fetch(`${profile.accounts}/login?user=${userId}&nonce=${nonce}`)).text();
  const headers = () => ({ authorization: `Bearer ${userId}` });
  const remote = serverStorage({ url: `${profile.accounts}/history`, headers });
  return openBackupAccount({ profile, userId, login, remote, fetch: relayed });
}
