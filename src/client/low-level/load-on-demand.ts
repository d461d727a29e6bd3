/** Pages that only recover never load the code of on-demand.ts. */
import { loadScript } from '#protocol/base';

export const loadOnDemand = () => loadScript(() => import('./on-demand.ts'));
