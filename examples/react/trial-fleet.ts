/** Connects an account to the trial fleet, if one runs. Your app has its own profile and login, and needs no relay. */
import { type BackupAccountOptions, HoldfastError, type LoginRequest } from '@holdfast/client';

declare const PROFILE: { accounts: string; webClient: string } | null;

export const hasFleet = PROFILE !== null;

export function fleetOptions(user: string): Partial<BackupAccountOptions> {
  const profile = PROFILE;
  if (profile === null) return {};
  return {
    profile,
    async login({ nonce }: LoginRequest) {
      const response = await fetch(`${profile.accounts}/login?${new URLSearchParams({ user, nonce })}`);
      if (response.ok) return response.text();
      const code = response.status === 401 ? 'pass-refused' : 'account-service-away';
      throw new HoldfastError(code, `login: HTTP ${response.status}`);
    },
    // A browser does not trust the trial fleet's certificates.
    fetch: (url, init) => fetch(url.replace('https://', `${profile.webClient}/relay/`), init),
    // So that you can try a reset. The default is a week.
    policy: { coolingOffSeconds: 15 },
  };
}
