/** Asks a node or a log what is installed on its machine. That needs no secret. */
import { HttpClient } from '#platform/http';
import { INSTALLATION_PATH, type InstallationPage, installationPage } from '#platform/installation';
import { decodeText } from '#protocol/api';
import { describe } from '../report.ts';
import { hostOf, isExample } from './https.ts';

const ANSWER_MS = 10_000;

/** A machine's installation page, or the reason why it could not be fetched. */
export type InstallationAnswer = InstallationPage | string;

export async function fetchInstallation(url: string, ca: string | undefined): Promise<InstallationAnswer> {
  if (isExample(hostOf(url))) return 'it has a name for examples';
  await using client = new HttpClient({ tls: { ca }, timeoutMs: ANSWER_MS, proxy: true });
  try {
    const { status, body } = await client.read(`${url}${INSTALLATION_PATH}`);
    return status === 200 ? decodeText(installationPage, body.toString(), 'the answer') : `status ${status}`;
  } catch (error) {
    return describe(error);
  }
}
