import { findToken, type OpenConfig } from '../pkcs11/binding/find.ts';
import { Module, type Session } from '../pkcs11/binding/pkcs11.ts';

/** Logs in, runs `use`, and closes the session. */
export function inSession<T>(config: OpenConfig, use: (session: Session) => T): T {
  const module = new Module(config.module, config.initString);
  const session = module.openSession(findToken(module, config), config.pin);
  try {
    return use(session);
  } finally {
    session.close();
  }
}
