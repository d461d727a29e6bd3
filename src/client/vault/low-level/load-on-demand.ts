/** Loads on-demand.ts lazily, so that pages that only recover a key never load its code. */
import { loadScript } from '#protocol/base';

export const loadOnDemand = () => loadScript(() => import('./on-demand.ts'));
