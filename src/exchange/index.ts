/** The exchange issues passes for an OpenID provider that cannot bind tokens to devices. */
export { readConfig } from './config.ts';
export { startExchange } from './main.ts';
