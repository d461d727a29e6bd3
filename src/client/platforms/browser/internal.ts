/** The parts of ../../internal.ts that need a browser. Apps do not get them. */
export { type BrowserStores, openBrowserStores } from './stores.ts';
