/**
 * Provides the client with which the operator has nodes sign entries and accept bundles, at the addresses in the
 * entry.
 */

import { readText } from '#platform/system';
import {
  bundleReceipt,
  type Candidate,
  candidate,
  decodeJson,
  encodeJson,
  nodeStatement,
} from '#protocol/api';
import { fail, fromUtf8, toHex } from '#protocol/base';
import type { Signed } from '#protocol/statements';
import type { OperatorConfig } from '../config.ts';
import { Web } from './https.ts';

export interface NodesPort {
  /**
   * Asks a node to sign the entry. The signature is not verified yet. @throws `untrue-entry`, `unreachable`
   */
  sign(url: string, entry: Candidate): Promise<Signed>;
  /**
   * Offers a bundle to a node.
   * @returns whether the node accepted it; false if it serves it already
   * @throws `superseded`, `unreachable`
   */
  offer(url: string, bundle: string): Promise<boolean>;
  /**
   * Fetches the bundle that a node serves, if any. It is not verified yet.
   * @throws `unreachable`
   */
  bundle(url: string): Promise<string | undefined>;
  /**
   * Fetches a node's statement of what it runs. It is not verified yet.
   * @throws `unreachable`
   */
  live(url: string, nonce: Uint8Array): Promise<string>;
  /** Whether a node reports that it is ready. False if it does not answer. */
  isReady(url: string): Promise<boolean>;
}

const JSON_TYPE = 'application/json';

export function connectNodes({ nodesAuthorityFile }: OperatorConfig): NodesPort & { close(): Promise<void> } {
  const web = new Web({
    authority:
      nodesAuthorityFile === undefined
        ? undefined
        : readText(nodesAuthorityFile, { key: 'nodesAuthorityFile' }),
  });
  const read = (bytes: Uint8Array, url: string): unknown => {
    try {
      return JSON.parse(fromUtf8(bytes));
    } catch {
      return fail('unreachable', `${url} does not answer as a node does`);
    }
  };
  return {
    sign: async (url, entry) => {
      const answer = await web.post(
        `${url}/v1/entry`,
        JSON_TYPE,
        JSON.stringify(encodeJson(candidate, entry)),
      );
      return decodeJson(nodeStatement, read(answer, url), `the answer of ${url}`).signed;
    },
    offer: async (url, bundle) => {
      const answer = await web.post(`${url}/v1/bundle`, JSON_TYPE, bundle);
      return decodeJson(bundleReceipt, read(answer, url), `the answer of ${url}`).taken;
    },
    bundle: async (url) => {
      const bytes = await web.get(`${url}/v1/bundle`);
      return bytes && fromUtf8(bytes);
    },
    live: async (url, nonce) =>
      fromUtf8(
        (await web.get(`${url}/v1/live?nonce=${toHex(nonce)}`)) ??
          fail('unreachable', `${url} does not answer as a node does`),
      ),
    isReady: (url) => web.get(`${url}/ready`).then(Boolean, () => false),
    close: () => web.close(),
  };
}
