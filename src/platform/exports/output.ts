/** The output, error messages and exit codes of CLI commands. */

export type { Commands } from '../terminal/command-list.ts';
export { BUILD_ADDONS, NO_PKCS11JS, plain, plainLine } from '../terminal/error-codes.ts';
export {
  EXIT,
  EXIT_CODES,
  exitCodeOf,
  jsonOf,
  print,
  printError,
  printJson,
  printStyled,
  progressLine,
  say,
  stackOf,
  stderrLogger,
  watchOutput,
  withPriority,
} from '../terminal/report.ts';
