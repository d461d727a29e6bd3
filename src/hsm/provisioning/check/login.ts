/** Finds out whether a token's PIN guards anything. If it does not, neither do the custodians' cards. */
import { Secret } from '#protocol/base';
import { findToken, type OpenConfig } from '../../pkcs11/binding/find.ts';
import { HsmError, Module, P11, type TokenInfo, WRONG_PIN_FLAGS } from '../../pkcs11/binding/pkcs11.ts';
import { recognise } from '../../pkcs11/profiles.ts';
import type { CheckResult } from './result.ts';

/** @returns the reason why an nShield would accept any PIN, if that can be detected without trying a wrong one */
export function whyPinIsIgnored(info: TokenInfo): string | undefined {
  if (recognise(info).name !== 'entrust-nshield') return undefined;
  if (process.env['NFAST_NFKM_TOKENSFILE'])
    return 'under "preload" it takes any PIN: use a softcard without it';
  if ((info.flags & P11.CKF_LOGIN_REQUIRED) === 0)
    return 'with module protection it takes any PIN: use a softcard';
  return undefined;
}

/**
 * Tries one wrong PIN, between two logins with the right one. The second resets the token's count of wrong PINs.
 * No other session of this process may be open, because that would keep it logged in.
 * @throws `HsmError` if the token refuses the right PIN
 */
export function tryWrongPin(config: OpenConfig): CheckResult {
  const module = new Module(config.module, config.initString);
  const token = findToken(module, config);
  const session = module.openSession(token, config.pin);
  try {
    if ((module.tokenInfo(token.slot).flags & WRONG_PIN_FLAGS) !== 0)
      return {
        works: undefined,
        found: 'no wrong PIN was tried, because the token still counts earlier ones',
      };
    const wrong = wrongPinLike(config.pin).reveal();
    return session.withoutLogin(config.pin, () => {
      try {
        module.call('C_Login', (library) => library.C_Login(session.handle, P11.CKU_USER, wrong));
      } catch (error) {
        if (!(error instanceof HsmError)) throw error;
        if (error.returned === P11.CKR_PIN_INCORRECT) return { works: true, found: 'a wrong PIN is refused' };
        return { works: undefined, found: `the answer to a wrong PIN is unclear: ${error.message}` };
      }
      module.call('C_Logout', (library) => library.C_Logout(session.handle));
      return { works: false, found: "it takes a wrong PIN, so the custodians' cards would guard nothing" };
    });
  } finally {
    session.close();
  }
}

/**
 * Returns the PIN with its last character changed. The format is the same, so only the value can be the
 * reason for a refusal.
 */
function wrongPinLike(pin: Secret<string>): Secret<string> {
  const text = pin.reveal();
  return new Secret(text.slice(0, -1) + (text.endsWith('0') ? '1' : '0'));
}
