/** Finds the values of a deployment file that still stand for something to fill in. */
import { resolve } from 'node:path';
import { propertiesOf } from '#protocol/base';
import { FILL_IN } from '../../ceremony/plans/parameters.ts';
import { CeremonyHistory } from '../ceremonies/history.ts';
import type { Path } from './problems.ts';

/** Words that are placeholders in any case if they are the whole value, and otherwise only in capitals. */
const MARKERS =
  'FILL[ _-]?(ME[ _-]?)?IN|FILL[ _-]?ME|TO[ _-]?DO|TBD|TBA|FIX[ _-]?ME|(CHANGE|REPLACE|EDIT|INSERT)[ _-]?(ME|THIS|IT|HERE)|PLACEHOLDER|X{3,}';
/** The words that manuals write in capitals for a part of an address, or for a whole value. */
const VARIABLES =
  'ADDRESS|AUDIENCE|BUCKET|CLIENT[_-]?ID|DIGEST|DOMAIN|EMAIL|FILE|FOLDER|HOST(NAME)?|ISSUER|KEY|NAME|PATH|PORT|PREFIX|REGION|SECRET|TOKEN|URL|USER|UUID';

const PLACEHOLDERS = [
  new RegExp(`^\\W*(${MARKERS})\\W*$`, 'i'),
  new RegExp(`(?<![A-Za-z0-9])(${MARKERS})(?![A-Za-z0-9])`),
  new RegExp(`(^|[/@:=])(${VARIABLES})($|[/@:.])`),
  /(^|[/@:=])(fill[ _-]?in|change[ _-]?me|replace[ _-]?(me|with)|x{4,})(?![a-z0-9])/i,
  // YOUR-UUID, your_client_id
  /(^|[/@:=. ])your[ _-]/i,
  // The manual's own.
  /^(LINE|KEY) OF [A-Z]|^HOW YOU KNOW$/,
  // <client id>, but not "Ada <ada@example.org>".
  /<[^<>@]+>|^<.*>$/,
  // The variables of shells and of template engines, which nothing expands.
  /\$\{.*\}|\$\(.*\)|(^|\/)\$[A-Z_]{2,}|\{\{.*\}\}|^%\w+%$|^__\w+__$/,
  /^(\?+|…)$|(^|\/)\.{3,}$/,
];

/** The keys whose change other checks refuse once a fleet exists, because it would lose the fleet or its accounts. */
const ACCOUNT_KEYS = ['name', 'login.issuer', 'login.tenant', 'login.node.subjectClaim'];
/** The keys that have another name in a ceremony's parameters. */
const PARAMETER_NAMES: Readonly<Record<string, string>> = {
  organisation: 'operator',
  custodians: 'name',
  path: 'module',
};

interface Text {
  readonly path: Path;
  readonly text: string;
}

function textsIn(value: unknown, path: Path = []): Text[] {
  if (typeof value === 'string') return [{ path, text: value }];
  if (typeof value !== 'object' || value === null) return [];
  const entries = Array.isArray(value) ? [...value.entries()] : Object.entries(value);
  return entries.flatMap(([key, inner]) => textsIn(inner, [...path, key]));
}

/** Lists the values that are still as `holdfast init` wrote them. */
export const unfilledIn = (content: unknown): Path[] =>
  textsIn(content)
    .filter(({ text }) => text.startsWith(FILL_IN))
    .map(({ path }) => path);

/**
 * Lists the values that look like a placeholder, and that can still be changed.
 * @param folder the deployment's folder, whose ceremonies may have fixed such a value
 * @param meant the values that the writer has marked as no placeholder
 */
export function placeholdersIn(content: unknown, folder: string, meant: ReadonlySet<unknown>): Path[] {
  const suspects = textsIn(content).filter(
    ({ text }) => !meant.has(text) && PLACEHOLDERS.some((pattern) => pattern.test(text)),
  );
  if (suspects.length === 0) return [];

  const ceremonies = new CeremonyHistory({ at: (path) => resolve(folder, path) }).all;
  const recorded = new Set(ceremonies.flatMap(({ parameters }) => textsIn(parameters)).map(asParameter));
  const hasAccounts = ceremonies.length > 0 || propertiesOf(content)['succeeds'] !== undefined;
  const isFixed = (value: Text): boolean =>
    ACCOUNT_KEYS.includes(value.path.join('.')) ? hasAccounts : recorded.has(asParameter(value));
  return suspects.filter((value) => !isFixed(value)).map(({ path }) => path);
}

/** Joins a value with the name of its key, so that a fixed region does not excuse the same text as a client id. */
function asParameter({ path, text }: Text): string {
  const key = String(path.findLast((part) => typeof part === 'string'));
  return `${Object.hasOwn(PARAMETER_NAMES, key) ? PARAMETER_NAMES[key] : key}=${text}`;
}
