/** Ed25519 in JavaScript. Clients load it on demand, where Web Crypto has none. */
export * from '../tlog/ed25519-equation.ts';
