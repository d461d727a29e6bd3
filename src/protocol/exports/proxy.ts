/** Chooses the HTTP proxy for a request from environment variables. */

export { type HttpProxy, namesProxy, ProxyError, proxyFor } from '../base/proxy.ts';
