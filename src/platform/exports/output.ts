/** What commands print, and how they end. */

export type { Commands } from '../terminal/command-list.ts';
export { BUILD_ADDONS, NO_PKCS11JS, plain, plainLine } from '../terminal/error-codes.ts';
export {
  type Cell,
  type Colour,
  EXIT,
  EXIT_CODES,
  jsonOf,
  print,
  printJson,
  printStyled,
  printTable,
  progressLine,
  reportFailure,
  say,
  stackOf,
  stderrLogger,
  watchOutput,
  withPriority,
} from '../terminal/report.ts';
