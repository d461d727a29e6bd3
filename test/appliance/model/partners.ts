/** Who helps the operator, and which keys it then has. */
import { HONEST, IMITATED, type LogKeys, STANDBY } from './log.ts';

export type Partner = 'nobody' | 'a cosigner' | 'the standby' | 'the witness';

export const KEYS: Record<Partner, LogKeys> = {
  nobody: IMITATED,
  'a cosigner': { ...IMITATED, cosigners: [HONEST.cosigners[0]!, IMITATED.cosigners[1]!] },
  'the standby': { ...STANDBY, cosigners: IMITATED.cosigners },
  'the witness': { ...HONEST, cosigners: IMITATED.cosigners },
};
