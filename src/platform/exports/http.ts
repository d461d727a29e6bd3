/** Requests to other programs, and proofs of DPoP. */

export { type Connector, HttpClient, type HttpResponse } from '../http/client.ts';
export { verifyDpopProof } from '../http/dpop.ts';
export { type Address, type Listener, listen } from '../http/listen.ts';
export { readBody, readUpTo } from '../http/read-body.ts';
