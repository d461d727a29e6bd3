/** The recovery by contacts that this device has asked for (request.ts). */
import { noteFile } from '../notes.ts';
import { requestSchema } from './request.ts';

export const ownRequest = noteFile('contact-request.json', requestSchema);
