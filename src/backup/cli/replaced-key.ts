/** The option that lets a replaced backup key act at once. */
import { Option } from 'commander';

export const allowReplacedKeyOption = (): Option =>
  new Option(
    '--allow-replaced-key',
    'act at once with a key from before "passcode set --new-key" that still has a recovery method. The newer key can be lost',
  );
