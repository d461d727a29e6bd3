/** The elements of the plain web pages. Runs in browsers. */

export { badge, button, card, disclosure, element, type Tone, table, verdict } from '../web-ui/components.ts';
