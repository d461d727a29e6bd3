/**
 * Turns the messages of errors and findings, which begin in lower case and have no full stop, into sentences.
 */

export const capitalised = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}`;

export const sentence = (text: string): string => `${capitalised(text)}.`;
