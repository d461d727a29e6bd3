/** Reports the result of a drill: its output, its receipt, and its exit code. */
import { Option } from 'commander';
import type { drillSpare } from '#hsm/provisioning';
import { EXIT, print, printJson } from '#platform/output';
import { writeAtomically } from '#platform/system';
import { fail } from '#protocol/base';

type Drilled = Awaited<ReturnType<typeof drillSpare>>;

export interface DrillOptions {
  readonly receipt?: string;
  readonly json?: true;
}

export const receiptOption = (): Option =>
  new Option(
    '--receipt <file>',
    'write what the spare signs of a snapshot, for "holdfast operator report-drill"',
  );

export const hasPassed = ({ opened, failed, lacking }: Drilled): boolean =>
  opened > 0 && failed + lacking === 0;

/** Whether the file had no share to test. The spare has then neither passed nor failed. */
export const provesNothing = ({ opened, failed, lacking }: Drilled): boolean =>
  opened + failed + lacking === 0;

export function endDrill(result: Drilled, file: string, { receipt, json }: DrillOptions): void {
  if (json) printJson(result);
  else showDrill(result, file);
  if (!hasPassed(result)) process.exitCode = EXIT.failure;
  if (receipt === undefined) return;
  const text = 'snapshot' in result && !provesNothing(result) ? result.receipt : undefined;
  writeAtomically(
    receipt,
    text ?? fail('not-allowed', 'only a spare that opens the shares of a snapshot gives a receipt'),
  );
}

function showDrill(result: Drilled, file: string): void {
  const { site, opened, failed, lacking } = result;
  const all = opened + failed + lacking;
  print(`This token opens ${opened} of ${all} shares of ${site}.`);
  if (failed > 0) print(`Copies that do not open: ${failed}. Do not rely on this spare.`);
  if (lacking > 0) print(`Shares without a copy for this token: ${lacking}.`);
  if (all === 0)
    print('This proves nothing, and is not recorded. Repeat the drill when the fleet keeps a key.');
  if ('snapshot' in result)
    return print(
      `It is the snapshot ${result.snapshot} of the fleet ${result.fleet}, taken at ${result.taken}.`,
    );
  if (all > 0 && lacking === all) print(`Is it the spare of ${site}?`);
  print(`Now destroy ${file}: it keeps shares that nodes may erase.`);
}
