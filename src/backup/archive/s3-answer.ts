/** Reads what an S3-compatible store answers: XML documents, and refusals, which become errors with a next step. */
import { fail } from '../../protocol/base/errors.ts';
import { type Answer, ask, isGood, type S3Location, textOf } from './s3-request.ts';

/** Sends a request that must succeed. @throws `path`, `configuration`, `system`, `unreachable` */
export async function send(...request: Parameters<typeof ask>): Promise<Answer> {
  const [location, , name = ''] = request;
  const answer = await ask(...request);
  return isGood(answer) ? answer : refuse(location, name, answer);
}

export async function refuse(location: S3Location, name: string, answer: Answer): Promise<never> {
  const said = spell(await textOf(location, answer));
  const where = `s3://${location.bucket}/${location.prefix}${name}`;
  if (answer.statusCode === 404) return fail('path', `${where} does not exist: ${said}`);
  if (/Object ?Lock ?Configuration/i.test(said))
    return fail('configuration', `${location.bucket} cannot lock backups: make a bucket with S3 Object Lock, or leave out --lock`);
  const next = answer.statusCode === 401 || answer.statusCode === 403 ? 'configuration' : 'system';
  return fail(next, `${location.endpoint.host} refused ${where}: ${said}`, { status: answer.statusCode });
}

/** The text of an error document, short enough to print. */
export function spell(document: string): string {
  return [tag(document, 'Code'), tag(document, 'Message')].filter((text) => text !== undefined).join(': ') || 'no reason given';
}

/** Returns the text of the first element with this name. */
export function tag(document: string, name: string): string | undefined {
  return new RegExp(`<${name}>([^<]{1,2048})</${name}>`).exec(document)?.[1];
}
