/**
 * The routes that publish a fleet's keys: read or replace the bundle, have a candidate signed, and have the
 * node sign what it runs. They need no login, because their input is self-authenticating, and their output is
 * public. Each costs signatures, so they have their own rate limit.
 */
import type { IncomingMessage } from 'node:http';
import express, { type Express, type RequestHandler } from 'express';
import { isJson, jsonBody } from '#platform/server';
import {
  BUNDLE_HEADER,
  bundleReceipt,
  CANDIDATE_BYTES_MAX,
  candidate,
  decodeJson,
  encodeJson,
  nodeStatement,
} from '#protocol/api';
import { fail, type Id, idToBytes, isId } from '#protocol/base';
import { BUNDLE_BYTES_MAX } from '#protocol/trust';
import type { PublicationPort } from './ports.ts';

/** Requests of one address in a minute. An operator needs a few, and a person who verifies needs one. */
export const COSTLY_PER_MINUTE = 60;

/** Reads a bundle as text, because its digest covers its bytes. */
const bundleText: RequestHandler = express.text({
  limit: BUNDLE_BYTES_MAX,
  inflate: false,
  type: isJson,
  defaultCharset: 'utf-8',
});

export function addPublicationRoutes(
  app: Express,
  self: Id,
  publication: PublicationPort,
  costly: RequestHandler,
): void {
  app.get('/v1/bundle', (_, response) => {
    const { text } = publication.served ?? fail('not-found', 'this node serves no bundle');
    response.type('application/json').send(text);
  });
  app.post('/v1/bundle', costly, bundleText, async ({ body }, response) => {
    if (typeof body !== 'string') return fail('malformed', 'expected a bundle as application/json');
    const taken = await publication.offer(body);
    const digest = publication.served?.digest ?? fail('alarm', 'a bundle was accepted, but is not served');
    response.json(encodeJson(bundleReceipt, { taken, digest }));
  });
  app.post('/v1/entry', costly, ...jsonBody(CANDIDATE_BYTES_MAX), async ({ body }, response) => {
    const signed = await publication.signEntry(decodeJson(candidate, body, 'the body'));
    response.json(encodeJson(nodeStatement, { node: self, signed }));
  });
  app.get('/v1/live', costly, async ({ url }, response) => {
    const signed = await publication.live(idToBytes(nonceOf(url)));
    response.json(encodeJson(nodeStatement, { node: self, signed }));
  });
  app.get('/v1/quote', costly, async ({ url }, response) => {
    const answer = await askAgent(nonceOf(url));
    answer.pipe(response.status(answer.statusCode ?? 500).type('application/json'));
  });
}

/**
 * Asks the appliance's agent for a TPM quote, over the socket that the agent names. The node relays quotes
 * because browsers do not accept the certificate of the agent's own port.
 */
function askAgent(nonce: Id): Promise<IncomingMessage> {
  const socketPath = process.env['HOLDFAST_QUOTES'] ?? fail('not-found', 'this node is not an appliance');
  const { get } = process.getBuiltinModule('node:http');
  return new Promise((resolve, reject) =>
    get({ socketPath, path: `/v1/quote?nonce=${nonce}` }, resolve).on('error', reject),
  );
}

/** @throws `malformed` */
function nonceOf(url: string): Id {
  const [, nonce = ''] = /\?nonce=([^&]*)$/.exec(url) ?? [];
  return isId(nonce) ? nonce : fail('malformed', 'expected ?nonce= and 64 lower-case hex digits');
}

/**
 * Returns the served bundle for the envelope, if the client said which bundle it has and has another one.
 * @throws `malformed`
 */
export function bundleFor(
  have: string | undefined,
  { served }: Pick<PublicationPort, 'served'>,
): { readonly bundle?: string } {
  if (have === undefined) return {};
  if (!isId(have))
    return fail('malformed', `expected in ${BUNDLE_HEADER} the SHA-256 of a bundle in hex, zeros for none`);
  return served === undefined || served.digest === have ? {} : { bundle: served.text };
}
